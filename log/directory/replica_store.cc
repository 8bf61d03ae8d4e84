#include "log/directory/replica_store.h"

#include "log/storage/compaction/log_repair.h"
#include "log/storage/partition/log_editor.h"
#include "log/storage/segment/segment_inspection.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

namespace weir::log {
namespace {

LocalPartition& local_partition_of(ReplicaLog& log) {
  return dynamic_cast<LocalPartition&>(log);
}

PartitionKey partition_key_of(const Partition& log) {
  return {log.options().topic_id, log.options().name.partition};
}

// The transactions that begin below `horizon` and have no marker in the batches seen so far.
struct UnendedTransactions {
  void add(const BatchHeader& batch) {
    if (!batch.is_transactional() || batch.records_count == 0) {
      return;
    }
    if (batch.is_control()) {
      first_offsets.erase(batch.producer_id);
    } else if (batch.base_offset < horizon) {
      first_offsets.try_emplace(batch.producer_id, batch.base_offset);
    }
  }

  // Adds the batches of [from, to), and stops as soon as they cannot change the result.
  Status read(Partition& log, Offset from, Offset to) {
    constexpr std::size_t kReadBytes = 1U << 20U;
    while (from < to && (from < horizon || !first_offsets.empty())) {
      WEIR_TRY_ASSIGN(const FetchResult more, log.read(from, kReadBytes, FetchIsolation::kLogEnd));
      for (const FetchedBatch& batch : more.batches) {
        if (batch.header.base_offset < to) {
          add(batch.header);
        }
      }
      from = more.next_offset > from ? more.next_offset : to;
    }
    return Status();
  }

  Offset horizon;
  std::map<ProducerId, Offset> first_offsets = {};
};

// A replica removes a commit marker once later records have replaced those of its transaction. The
// other replica may still have them, and the repaired log would then keep the transaction open. Any
// later marker of the producer is enough, because the outcome of replaced records does not matter.
// Requires: the log is readable outside `range`.
Status check_markers(Partition& log, ReplicaStore::Range range, const ReplicatedBatches& batches,
                     Offset horizon) {
  const PartitionOffsets at = log.offsets();
  UnendedTransactions unended{horizon};
  WEIR_TRY(unended.read(log, at.log_start, range.from));
  for (const FetchedBatch& batch : batches) {
    if (batch.header.next_offset() > range.from && batch.header.base_offset < range.to) {
      unended.add(batch.header);
    }
  }
  WEIR_TRY(unended.read(log, range.to, at.log_end));
  if (unended.first_offsets.empty()) {
    return Status();
  }
  const auto& [producer, first] = *unended.first_offsets.begin();
  return Error(Errc::kInvalidTxnState,
               fmt::format("compaction has removed the marker for the transaction of producer {} "
                           "at offset {}",
                           producer.value(), first.value()));
}

}  // namespace

ReplicaStore::ReplicaStore(const DirectoryContext& context, const MetadataCache& cache,
                           LogManager& logs, Checkpointer& checkpointer, CleanerService& cleaning,
                           Mutex& step_mutex)
    : context_(context),
      cache_(cache),
      logs_(logs),
      checkpointer_(checkpointer),
      cleaning_(cleaning),
      step_mutex_(step_mutex) {}

Result<std::shared_ptr<ReplicaLog>> ReplicaStore::open(const TopicPartition& name,
                                                       const Uuid& topic_id) {
  const auto unknown = [&] {
    return Error(Errc::kUnknownTopic,
                 fmt::format("topic {} with id {} was deleted", name.topic, topic_id.to_string()));
  };
  const bool exists = name.topic == kMetadataTopic || cache_.read([&](const MetadataImage& image) {
    const TopicImage* const topic = image.find(name.topic);
    return topic != nullptr && topic->id == topic_id;
  });
  if (!exists) {
    return unknown();
  }
  WEIR_TRY_ASSIGN(const std::shared_ptr<Partition> partition, logs_.partition(name));
  if (partition->options().topic_id != topic_id) {
    return unknown();
  }
  if (partition->options().rebuild_producer_files &&
      path_exists(context_.files, rebuild_marker_path(partition->options()))) {
    finish_rebuild(*partition).ignore("the next start rebuilds them again");
  }
  return std::dynamic_pointer_cast<ReplicaLog>(partition);
}

Status ReplicaStore::while_paused(const ReplicaLog& log, const std::function<Status()>& change) {
  return cleaning_.cleaner().while_paused(partition_key_of(log), [&, this] {
    const MutexLock lock(step_mutex_);
    return change();
  });
}

Status ReplicaStore::truncate_to(ReplicaLog& log, Offset end) {
  LogEditor editor(local_partition_of(log));
  WEIR_TRY_ASSIGN(const bool is_done, editor.truncate_epochs(end));
  if (is_done) {
    return Status();
  }
  return while_paused(log, [&, this] {
    return editor.truncate_to(end, [&, this](Offset cut) { return forget_tail(log, cut, cut); });
  });
}

Status ReplicaStore::restart_at(ReplicaLog& log, Offset start, History history) {
  if (history.remote) {
    remote_extent(log)->assign(history.remote);
  }
  WEIR_TRY(logs_.remote_offsets().save());
  // Recovery takes the new start from the truncation file.
  return while_paused(log, [&, this] {
    return LogEditor(local_partition_of(log))
        .restart_at(
            start, [&, this](Offset cut) { return forget_tail(log, cut, Offset(0)); },
            std::move(history.producers));
  });
}

Status ReplicaStore::forget_tail(const ReplicaLog& log, Offset end, Offset kept_end) {
  WEIR_TRY(checkpointer_.write_lowered(log, end));
  if (cleaning_.cleaner().rewind(partition_key_of(log), kept_end)) {
    WEIR_TRY(cleaning_.write_checkpoint());
  }
  std::vector<SegmentDamage> damage = log.damage();
  const auto is_cut = [kept_end](const SegmentDamage& one) { return one.range.to >= kept_end; };
  return std::erase_if(damage, is_cut) > 0 ? save_damage(log, std::move(damage)) : Status();
}

Status ReplicaStore::save_damage(const ReplicaLog& log, std::vector<SegmentDamage> damage) {
  const std::string& path = context_.layout.scrub_memory;
  Result<ScrubMemory> memory = read_scrub_memory(context_.files, path);
  if (!memory.ok()) {
    // The next start ignores a damaged file.
    return memory.error().code() == Errc::kCorrupt ? Status() : memory.status();
  }
  std::vector<SegmentDamage>& saved = memory->damage[partition_key_of(log)];
  if (saved == damage) {
    return Status();
  }
  saved = std::move(damage);
  return replace_file(context_.files, path, encode_scrub_memory(*memory));
}

Status ReplicaStore::forget_damage(const std::vector<PartitionKey>& logs) {
  const MutexLock lock(step_mutex_);
  const std::string& path = context_.layout.scrub_memory;
  Result<ScrubMemory> memory = read_scrub_memory(context_.files, path);
  if (!memory.ok()) {
    return {};  // the next start ignores it too
  }
  std::size_t erased = 0;
  for (const PartitionKey& key : logs) {
    erased += memory->damage.erase(key);
  }
  return erased > 0 ? replace_file(context_.files, path, encode_scrub_memory(*memory)) : Status();
}

Status ReplicaStore::advance_log_start(ReplicaLog& log, Offset start) {
  start = std::min(start, log.offsets().high_watermark);
  return start <= logs_.remote_offsets().log_start(log) ? Status()
                                                        : checkpointer_.delete_records(log, start);
}

Status ReplicaStore::advance_local_start(ReplicaLog& log, Offset start) {
  const PartitionOffsets at = log.offsets();
  start = std::min(start, at.high_watermark);
  return start <= at.log_start ? Status() : checkpointer_.delete_local(log, start);
}

void ReplicaStore::follow_remote(const ReplicaLog& log, const std::optional<RemoteOffsets>& peer,
                                 Offset peer_local_start) {
  const std::shared_ptr<RemoteExtent> extent = remote_extent(log);
  if (peer) {
    extent->follow(*peer, peer_local_start, log.offsets().log_start);
  } else if (!log.settings().cleanup.is_tiered) {
    // Of a tiered topic, the peer may not have read the manifest yet.
    extent->raise_log_start(peer_local_start);
  }
}

Status ReplicaStore::save_log_starts(const std::vector<std::shared_ptr<ReplicaLog>>& logs) {
  std::vector<Partition*> healthy;
  for (const std::shared_ptr<ReplicaLog>& log : logs) {
    if (log->health().ok()) {
      healthy.push_back(log.get());
      // The cleaner does not roll a tiered log, whose deleted records would then stay on disk.
      if (const PartitionOffsets at = log->offsets();
          at.log_start == at.log_end && log->settings().cleanup.is_tiered) {
        log->roll_active().ignore("the next batch starts a segment in due course");
      }
    }
  }
  return checkpointer_.save_log_starts(healthy);
}

std::shared_ptr<DeletionGuard> ReplicaStore::deletion_guard(const ReplicaLog& log) {
  return cleaning_.cleaner().guard_of(partition_key_of(log));
}

CompactionState ReplicaStore::compaction_state(const ReplicaLog& log) const {
  return cleaning_.cleaner().state_of(partition_key_of(log));
}

Status ReplicaStore::inherit_horizon(const ReplicaLog& log, Offset horizon) {
  return cleaning_.cleaner().raise_horizon(partition_key_of(log), horizon);
}

Status ReplicaStore::adopt_compaction(const ReplicaLog& log, Range range,
                                      const CompactionState& source) {
  // The batches may have records that this log has already compacted away.
  if (cleaning_.cleaner().rewind(partition_key_of(log),
                                 std::max(range.from, source.applied_end()))) {
    WEIR_TRY(cleaning_.write_checkpoint());
  }
  return source.horizon > range.from ? inherit_horizon(log, std::min(source.horizon, range.to))
                                     : Status();
}

Status ReplicaStore::inspect(ReplicaLog& log, Offset offset) {
  WEIR_TRY(log.health());
  const ReaderGate::Writing no_steps(background_gate_);
  const std::vector<std::shared_ptr<Segment>> segments = log.segments();
  const auto above = std::ranges::upper_bound(segments, offset, {}, &Segment::base_offset);
  return above == segments.begin() ? Status() : inspect_segment(**std::prev(above));
}

bool ReplicaStore::may_be_damaged(const ReplicaLog& log) {
  return log.health().ok() && may_have_unreadable(dynamic_cast<const LocalPartition&>(log));
}

std::vector<ReplicaStore::Range> ReplicaStore::damaged_ranges(ReplicaLog& log) const {
  std::vector<Range> ranges;
  if (!may_be_damaged(log)) {
    return ranges;
  }
  LocalPartition& inspected = local_partition_of(log);
  const ReaderGate::Writing no_steps(background_gate_);
  for (const UnreadableRange& range : find_unreadable(context_.files, inspected)) {
    if (const Offset from = std::max(range.from, log.offsets().log_start); from < range.to) {
      ranges.push_back({from, range.to});
    }
  }
  return ranges;
}

Status ReplicaStore::repair(ReplicaLog& log, Range range, const std::vector<SharedSlice>& batches,
                            const CompactionState& source) {
  ReplicatedBatches received;
  for (const SharedSlice& slice : batches) {
    WEIR_TRY(split_batches(slice, received));
  }
  const ReaderGate::Writing no_steps(background_gate_);
  WEIR_TRY(while_paused(log, [] { return Status(); }));  // drops a compaction of this log
  const Offset horizon =
      std::max(compaction_state(log).horizon, std::min(source.horizon, range.to));
  if (horizon > log.offsets().log_start) {
    // Until the last repair, a marker may be in the remaining damage.
    const auto left = find_unreadable(context_.files, local_partition_of(log));
    if (left.size() == 1 && left.front().to == range.to) {
      WEIR_TRY(check_markers(log, range, received, horizon));
    }
  }
  WEIR_TRY(adopt_compaction(log, range, source));
  if (Status replaced = replace_range(log, range, received); !replaced.ok()) {
    WEIR_TRY(log.health());  // a removed replica loses its folder, which is no disk failure
    return replaced;
  }
  WEIR_INFO("replica repaired partition={} offsets={}-{}", log.options().name.to_string(),
            range.from.value(), range.to.value() - 1);
  return Status();
}

Status ReplicaStore::finish_rebuild(Partition& log) {
  WEIR_TRY(log.flush());
  WEIR_TRY(checkpointer_.write_recovery_points());
  WEIR_TRY(checkpointer_.write_producers());
  if (const std::string partial = partial_repair_marker_path(log.options());
      path_exists(context_.files, partial)) {
    WEIR_TRY(context_.files.remove_file(partial));
  }
  return context_.files.remove_file(rebuild_marker_path(log.options()));
}

Status ReplicaStore::finish_repairs(ReplicaLog& log) {
  LocalPartition& local = local_partition_of(log);
  if (!local.awaits_rebuild() || !log.health().ok()) {
    return Status();
  }
  const ReaderGate::Writing no_steps(background_gate_);
  WEIR_TRY(while_paused(log, [] { return Status(); }));  // drops a compaction of this log
  const auto rebuild = [&, this]() -> Status {
    WEIR_TRY(log.flush());
    WEIR_TRY(checkpointer_.write_recovery_points());
    WEIR_TRY(write_repair_marker(rebuild_marker_path(log.options())));
    return LogEditor(local).install(
        {.segment = kNoOffset, .damage = {}, .batches = {}, .is_last = true});
  };
  if (Status rebuilt = rebuild(); !rebuilt.ok()) {
    WEIR_TRY(log.health());  // it may have been removed
    return rebuilt;
  }
  finish_rebuild(log).ignore("the next start rebuilds them again");
  return Status();
}

Status ReplicaStore::write_repair_marker(const std::string& path) const {
  WEIR_TRY(create_directories_durably(context_.files, context_.layout.truncations));
  return replace_file(context_.files, path, "");
}

Status ReplicaStore::replace_range(ReplicaLog& log, Range range,
                                   const std::vector<FetchedBatch>& batches) {
  // Above the saved recovery point, recovery would compare the repair with the write-ahead log.
  WEIR_TRY(log.flush());
  WEIR_TRY(checkpointer_.write_recovery_points());
  LocalPartition& local = local_partition_of(log);
  WEIR_TRY_ASSIGN(const LogEditor::Repaired repaired,
                  write_repaired_segment(context_.files, local, range.from, range.to, batches));
  // Saved positions must not outlive the file that they describe.
  std::vector<SegmentDamage> elsewhere = log.damage();
  std::erase_if(elsewhere,
                [&repaired](const SegmentDamage& one) { return one.segment == repaired.segment; });
  const auto save = [&, this](std::vector<SegmentDamage> damage) -> Status {
    const MutexLock lock(step_mutex_);
    WEIR_TRY(log.health());
    return save_damage(log, std::move(damage));
  };
  Status done = save(std::move(elsewhere));
  if (done.ok()) {
    done = write_repair_marker(repaired.is_last ? rebuild_marker_path(log.options())
                                                : partial_repair_marker_path(log.options()));
  }
  if (done.ok()) {
    done = LogEditor(local).install(repaired);
  }
  if (!done.ok()) {
    // After a failure of the log, recovery finishes or drops the swap.
    if (const Status health = log.health(); health.ok() || health.error().code() == Errc::kClosed) {
      drop_cleaned(context_.files, log.options().path, repaired.segment);
    }
    return done;
  }
  save(log.damage()).ignore("the scrubber finds the rest again");
  if (repaired.is_last) {
    finish_rebuild(log).ignore("the next start rebuilds them again");
    return Status();
  }
  checkpointer_.write_recovery_points().ignore("the next checkpoint writes them");
  checkpointer_.write_producers().ignore("the next checkpoint writes them");
  return Status();
}

}  // namespace weir::log
