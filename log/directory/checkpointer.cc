#include "log/directory/checkpointer.h"

#include "log/directory/kafka_files.h"
#include "log/storage/partition/log_checkpoints.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <array>
#include <utility>

namespace weir::log {

Status Checkpointer::checkpoint() {
  WEIR_TRY(logs_.wal().checkpoint());
  for (const std::shared_ptr<Partition>& partition : logs_.opened_partitions()) {
    partition->release_idle();
  }
  WEIR_TRY(write_offset_files());
  return write_producers();
}

Status Checkpointer::write_offsets(const std::string& path, const OffsetCheckpoint& at_start,
                                   Offset (*select)(const Partition&)) {
  return write_if_changed(path, collect_offsets(at_start, select));
}

OffsetCheckpoint Checkpointer::collect_offsets(const OffsetCheckpoint& at_start,
                                               Offset (*select)(const Partition&)) const {
  OffsetCheckpoint offsets = at_start;
  const std::set<PartitionKey> forgotten = logs_.forgotten();
  logs_.inspect([&](const MetadataImage& image, const LogManager::OpenedMap& all) {
    std::erase_if(offsets, [&](const auto& entry) {
      const TopicImage* topic = image.find(entry.first.topic);
      return entry.first.topic != kMetadataTopic &&
             (topic == nullptr || !context_.start.topics.contains(topic->id) ||
              forgotten.contains({topic->id, entry.first.partition}));
    });
    for (const auto& [name, opened] : all) {
      if (opened.partition) {
        offsets[name] = select(*opened.partition);
      }
    }
  });
  if (const std::shared_ptr<Partition>& metadata = logs_.metadata()) {
    offsets[metadata->options().name] = select(*metadata);
  }
  return offsets;
}

Status Checkpointer::write_if_changed(const std::string& path, OffsetCheckpoint offsets) {
  const auto written = written_offsets_.find(path);
  if (written != written_offsets_.end() && written->second == offsets) {
    return {};
  }
  written_offsets_.erase(path);  // after a failure, the file may have either content
  WEIR_TRY(write_offset_checkpoint(context_.files, path, offsets));
  written_offsets_[path] = std::move(offsets);
  return {};
}

Status Checkpointer::write_recovery_points() {
  const MutexLock writing(mutex_);
  return write_offsets(context_.layout.recovery_points, context_.start.recovery_points,
                       [](const Partition& partition) { return partition.recovery_point(); });
}

Status Checkpointer::write_offset_files() {
  WEIR_TRY(write_recovery_points());
  const MutexLock writing(mutex_);
  WEIR_TRY(
      write_offsets(context_.layout.high_watermarks, context_.start.high_watermarks,
                    [](const Partition& partition) { return partition.offsets().high_watermark; }));
  WEIR_TRY(write_log_starts());
  return unserved_.forget_served();
}

Status Checkpointer::write_lowered(const Partition& partition, Offset end) {
  const Partition::OpenOptions& log = partition.options();
  bool has_offsets = false;
  bool has_producers = false;
  {
    const MutexLock lock(mutex_);
    const DirectoryLayout& layout = context_.layout;
    for (const std::string* path :
         {&layout.recovery_points, &layout.high_watermarks, &layout.log_starts}) {
      const auto written = written_offsets_.find(*path);
      has_offsets |= written == written_offsets_.end() ||
                     checkpointed(written->second, log.name).value_or(end) > end;
    }
    has_producers = !knows_producers_file_.value_or(context_.start.producers.empty()) ||
                    written_producers_.contains({log.topic_id, log.name.partition});
  }
  WEIR_TRY(has_offsets ? write_offset_files() : Status());
  return has_producers ? write_producers() : Status();
}

Status Checkpointer::write_log_starts() {
  OffsetCheckpoint starts =
      collect_offsets(context_.start.log_starts,
                      [](const Partition& partition) { return partition.offsets().log_start; });
  // In between, so that no local start is durable before the true log start (KAFKA-15351).
  WEIR_TRY(logs_.remote_offsets().save());
  return write_if_changed(context_.layout.log_starts, std::move(starts));
}

Status Checkpointer::write_cleaner_offsets(const Cleaner& cleaner) {
  const MutexLock writing(mutex_);
  OffsetCheckpoint offsets;
  const std::map<PartitionKey, Offset> ends = cleaner.clean_ends();
  logs_.inspect([&](const MetadataImage& image, const LogManager::OpenedMap& /*opened*/) {
    for (const auto& [name, topic] : image.topics()) {
      for (auto end = ends.lower_bound({topic.id, PartitionId(0)});
           end != ends.end() && end->first.first == topic.id; ++end) {
        offsets[{name, end->first.second}] = end->second;
      }
    }
  });
  return write_if_changed(context_.layout.clean_ends, std::move(offsets));
}

// Older producer state stays valid as long as the log has every batch after it.
Status Checkpointer::write_producers() {
  const MutexLock writing(mutex_);
  ProducersOfPartitions all = context_.start.producers;
  for (const PartitionKey& key : logs_.forgotten()) {
    all.erase(key);
  }
  std::vector<std::shared_ptr<Partition>> partitions;
  logs_.inspect([&](const MetadataImage& image, const LogManager::OpenedMap& open) {
    std::erase_if(all,
                  [&image](const auto& entry) { return image.find(entry.first.first) == nullptr; });
    for (const auto& [name, opened] : open) {
      if (opened.partition) {
        partitions.push_back(opened.partition);
      }
    }
  });
  for (const std::shared_ptr<Partition>& partition : partitions) {
    const Partition::OpenOptions& options = partition->options();
    if (std::optional<ProducersAt> producers = partition->flushed_producers()) {
      all[{options.topic_id, options.name.partition}] = *std::move(producers);
    } else {
      all.erase({options.topic_id, options.name.partition});
    }
  }
  if (knows_producers_file_.value_or(context_.start.producers.empty()) &&
      all == written_producers_) {
    return {};
  }
  knows_producers_file_ = false;
  WEIR_TRY(replace_file(context_.files, context_.layout.producers, encode_producers_file(all)));
  knows_producers_file_ = true;
  written_producers_ = std::move(all);
  return {};
}

Status Checkpointer::write_shutdown_files(std::int64_t broker_epoch) {
  WEIR_TRY(write_offset_files());
  WEIR_TRY(write_producers());
  if (!context_.is_clustered()) {
    WEIR_TRY(write_kafka_files(context_.files, context_.layout.log, kNodeId, context_.clock.now()));
  }
  if (logs_.has_failed_partitions()) {
    return {};  // no marker: the next start must recover them
  }
  return replace_file(context_.files, context_.layout.clean_shutdown,
                      clean_shutdown_marker(broker_epoch));
}

Status Checkpointer::delete_records(Partition& partition, Offset before) {
  const PartitionOffsets at = partition.offsets();
  const std::shared_ptr<RemoteExtent> extent = logs_.remote_offsets().extent(partition);
  if (before >= Offset(0) && before <= at.high_watermark && partition.health().ok() &&
      !context_.options.read_only) {
    // If wal/remote-offsets was lost, the bucket may have records from `before` to the local start.
    if (partition.settings().cleanup.is_tiered && before >= at.log_start) {
      extent->initialize({at.log_start, at.log_start});
    }
    if (extent->raise_log_start(before)) {
      partition.wake_waiters();
    }
  }
  WEIR_TRY(partition.advance_log_start(before));
  extent->raise_log_start(before);  // tiering may have begun meanwhile
  return save_log_starts(std::array{&partition});
}

Status Checkpointer::delete_local(Partition& partition, Offset before) {
  WEIR_TRY(partition.advance_log_start(before));
  return save_log_starts(std::array{&partition});
}

Status Checkpointer::save_log_starts(std::span<Partition* const> partitions) {
  // Save the start offset first, so that a crash cannot leave it pointing at removed segments.
  const auto save_start = [&, this]() -> Status {
    WEIR_TRY(save_producers(partitions));
    const MutexLock writing(mutex_);
    return write_log_starts();
  };
  Status saved = save_start();
  if (!saved.ok() && is_shortage(saved.error().code()) && logs_.reserve().give_up()) {
    saved = save_start();  // the reserve has made room
  }
  WEIR_TRY(std::move(saved));
  for (Partition* const partition : partitions) {
    WEIR_TRY(partition->remove_old_segments());
  }
  return {};
}

Status Checkpointer::save_producers(std::span<Partition* const> partitions) {
  bool has_producers = false;
  for (Partition* const partition : partitions) {
    if (partition->producers().empty()) {
      continue;
    }
    has_producers = true;
    const std::optional<ProducersAt> known = partition->flushed_producers();
    if (!known || known->offset < partition->offsets().log_start) {
      WEIR_TRY(partition->flush());
    }
  }
  if (!has_producers) {
    return {};
  }
  WEIR_TRY(write_recovery_points());  // a start ignores producer state above them
  return write_producers();           // state from an earlier flush may be only in memory
}

Status Checkpointer::load_unserved(WalContents& contents) {
  const MutexLock lock(mutex_);
  return unserved_.add_to(contents);
}

Status Checkpointer::save_unserved(const std::vector<RecoveredPartition>& recovered,
                                   const WalContents& unclaimed) {
  const MutexLock lock(mutex_);
  for (const RecoveredPartition& one : recovered) {
    if (one.partition.ok()) {
      unserved_.served(one.id);
    } else if (!one.batches.empty()) {
      Status kept = unserved_.keep(one.id, one.batches);
      if (!kept.ok()) {
        return std::move(kept).error().with_context(
            fmt::format("keep what the write-ahead log has of {}, which cannot be opened",
                        one.name.to_string()));
      }
      WEIR_WARN("kept for a later start partition={} batches={} folder={}", one.name.to_string(),
                one.batches.size(), context_.layout.unserved);
    }
  }
  for (const auto& [gone, tail] : unclaimed.tails) {
    unserved_.served(gone);
  }
  return {};
}

}  // namespace weir::log
