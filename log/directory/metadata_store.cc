#include "log/directory/metadata_store.h"

#include "log/directory/membership.h"

#include <fmt/format.h>

#include <utility>

namespace weir::log {

MetadataStore::MetadataStore(const DirectoryContext& context, MetadataCache& cache,
                             LogManager& logs, Checkpointer& checkpointer, CleanerService& cleaning,
                             ReplicaStore& replicas)
    : context_(context),
      cache_(cache),
      logs_(logs),
      replicas_(replicas),
      metadata_(context, cache, logs, checkpointer, cleaning),
      hosted_(context, logs, checkpointer, cleaning, replicas) {}

Status MetadataStore::load() {
  log_ = std::dynamic_pointer_cast<ReplicaLog>(logs_.metadata());
  WEIR_ASSERT(log_ != nullptr);
  is_member_ = context_.start.role != ClusterRole::kNone;
  broker_epoch_ = clean_shutdown_epoch();
  WEIR_TRY(metadata_.load_snapshot());
  WEIR_TRY(metadata_.replay());
  return is_member_ && !path_exists(context_.files, context_.layout.metadata_applied)
             ? write_applied_offset(context_, applied_offset())
             : Status();
}

// The epoch in the name of a snapshot without voters says nothing: outside a cluster it is always 1.
Result<bool> MetadataStore::continues_snapshot() const {
  const PartitionOffsets at = log_->offsets();
  if (at.log_end < snapshot().end || at.log_start == snapshot().end || snapshot_voters().empty()) {
    return at.log_end >= snapshot().end;
  }
  if (applied_offset() > snapshot().end) {
    return true;
  }
  WEIR_TRY_ASSIGN(const FetchResult last,
                  log_->read(snapshot().end.plus(-1), 1, FetchIsolation::kLogEnd));
  return !last.batches.empty() && last.batches.front().header.leader_epoch == snapshot().epoch;
}

Status MetadataStore::recover() {
  WEIR_TRY_ASSIGN(const bool continues, continues_snapshot());
  if (!continues) {
    WEIR_TRY(replicas_.restart_at(*log_, snapshot().end));
  }
  log_->advance_high_watermark(applied_offset());
  return {};
}

MetadataDelta MetadataStore::everything() const {
  MetadataDelta delta =
      cache_.read([](const MetadataImage& image) { return delta_between({}, image); });
  delta.end = applied_offset();
  return delta;
}

Status MetadataStore::prepare_append() {
  if (!is_member_) {
    WEIR_TRY(found_cluster(context_, applied_offset()));
    is_member_ = true;
  }
  if (must_restart_) {
    WEIR_TRY(replicas_.restart_at(*log_, snapshot().end));
    must_restart_ = false;
    metadata_.remove_old_snapshots().ignore("the next snapshot removes them");
  }
  return {};
}

Status MetadataStore::append(const SharedSlice& batch) {
  WEIR_TRY(prepare_append());
  return log_->append_replicated(batch);
}

Result<std::vector<SharedSlice>> MetadataStore::read(Offset from, std::size_t bytes_max) const {
  WEIR_TRY_ASSIGN(FetchResult fetched, log_->read(from, bytes_max, FetchIsolation::kLogEnd));
  const auto is_sound = [](const FetchedBatch& batch) {
    return batch.verified || verify_batch(batch.bytes.bytes).ok();
  };
  if (fetched.batches.empty() || fetched.batches.front().header.base_offset != from ||
      !std::ranges::all_of(fetched.batches, is_sound)) {
    return Error(Errc::kCorrupt,
                 fmt::format("{} is damaged at or after offset {}; start this node with an empty "
                             "directory, and it copies everything from the other nodes",
                             log_->options().path, from.value()));
  }
  std::vector<SharedSlice> batches;
  batches.reserve(fetched.batches.size());
  for (FetchedBatch& batch : fetched.batches) {
    batches.push_back(std::move(batch.bytes));
  }
  return batches;
}

Status MetadataStore::read_committed(Offset end) {
  constexpr std::size_t kReadBytes = 256U << 10U;
  WEIR_TRY_ASSIGN(const std::vector<SharedSlice> slices, read(applied_offset(), kReadBytes));
  for (const SharedSlice& slice : slices) {
    WEIR_TRY_ASSIGN(MetadataBatch batch, decode_metadata_batch(slice.bytes));
    if (batch.header.base_offset >= end) {
      break;
    }
    committed_.push_back(std::move(batch));
  }
  return {};
}

Result<MetadataDelta> MetadataStore::apply(Offset end) {
  if (committed_.empty()) {
    WEIR_TRY(read_committed(end));
  }
  // Batches that only add to the disk share one sync.
  auto last = std::ranges::find_if(
      committed_, [](const MetadataBatch& batch) { return may_disturb_logs(batch.records); });
  last += last == committed_.begin() ? 1 : 0;
  std::vector<MetadataRecord> records;
  for (auto batch = committed_.begin(); batch != last; ++batch) {
    records.insert(records.end(), batch->records.begin(), batch->records.end());
  }
  MetadataDelta delta;
  delta.end = std::prev(last)->header.next_offset();
  const StorageChange change = cache_.read([&](const MetadataImage& image) {
    delta.removed = removed_topics(image, records);
    return storage_change_of(image, records, context_.start.node_id);
  });
  const auto publish = [&]() -> Status {
    if (change.must_be_recorded) {
      WEIR_TRY(write_applied_offset(context_, delta.end));
    }
    return cache_.apply(records);
  };
  WEIR_TRY(hosted_.apply(change, publish));
  for (auto batch = committed_.begin(); batch != last; ++batch) {
    metadata_.note_applied(*batch);
  }
  committed_.erase(committed_.begin(), last);
  note_unfencing(records);
  log_->advance_high_watermark(delta.end);
  cache_.read([&](const MetadataImage& image) { describe_changes(image, records, delta); });
  if (change.must_be_recorded || !delta.changed.empty() || delta.brokers) {
    cache_.topics_changed();
  }
  return delta;
}

void MetadataStore::note_unfencing(const std::vector<MetadataRecord>& records) {
  for (const MetadataRecord& record : records) {
    const auto* change = std::get_if<BrokerChangeMetadataRecord>(&record);
    if (change != nullptr && change->broker_id == context_.start.node_id &&
        !change->fenced.value_or(true)) {
      unfenced_epoch_ = change->broker_epoch;
    }
  }
}

Status MetadataStore::renew_directory_id(const Uuid& id) const {
  return write_directory_id(context_, id);
}

void MetadataStore::maintain() {
  if (is_member_) {
    metadata_.snapshot_if_due();
  }
}

Result<MetadataDelta> MetadataStore::install_snapshot(const SnapshotId& id, ByteView bytes) {
  Result<LoadedSnapshot> parsed = parse_snapshot(id, bytes);
  if (!parsed.ok()) {
    return Error(Errc::kInvalidRecord, fmt::format("the leader's snapshot {} is unusable: {}",
                                                   snapshot_name(id), parsed.error().message()));
  }
  WEIR_TRY(prepare_append());
  MetadataDelta delta;
  const StorageChange change = cache_.read([&](const MetadataImage& image) {
    delta = delta_between(image, parsed->image);
    return storage_change_of(image, parsed->image, context_.start.node_id);
  });
  delta.end = id.end;
  const auto publish = [&]() -> Status {
    // From here on a restart begins with this snapshot.
    WEIR_TRY(replace_file(context_.files, metadata_.snapshot_path(id), bytes));
    metadata_.adopt(*std::move(parsed));
    return {};
  };
  WEIR_TRY(hosted_.apply(change, publish));
  committed_.clear();
  cache_.topics_changed();
  must_restart_ = true;
  prepare_append().ignore("the next append retries");
  return delta;
}

}  // namespace weir::log
