#include "log/format/record/segment_names.h"
#include "log/storage/partition/disk_reserve.h"
#include "log/storage/partition/local_partition.h"
#include "log/storage/partition/partition_metadata.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

// The half of LocalPartition that makes files durable: flushes, checkpoints, the close.

namespace weir::log {

Segments LocalPartition::unflushed_segments(bool with_active, Offset* end) const {
  Segments unflushed;
  *end = recovery_point_;
  for (auto segment = segments_.all().rbegin(); segment != segments_.all().rend(); ++segment) {
    const Offset next = std::min((*segment)->next_offset(), offsets_.end());
    if (next <= recovery_point_) {
      break;
    }
    if (with_active || segment != segments_.all().rbegin()) {
      unflushed.push_back(*segment);
      *end = std::max(*end, next);
    }
  }
  return unflushed;
}

std::size_t LocalPartition::unflushed_count() const {
  const MutexLock lock(mutex_);
  Offset end;
  return unflushed_segments(settings_.durability == DurabilityMode::kFsync, &end).size() +
         4 * segments_.unsynced_indexes().size() + (side_changes_ != side_flushed_ ? 2U : 0U);
}

// What a `memory` log still appends to is left to the operating system.
Result<DurableLog::Unflushed> LocalPartition::prepare_flush(FlushMode mode) {
  const MutexLock appending(append_mutex_);
  {
    const MutexLock lock(mutex_);
    if (abandoned_) {
      return Unflushed();  // it is to be deleted
    }
  }
  Result<Unflushed> prepared = prepare(mode, settings().durability == DurabilityMode::kFsync);
  if (prepared.ok() && options_.replicated) {
    const MutexLock lock(mutex_);
    flush_limit_ = prepared->end;
  }
  return prepared;
}

Result<DurableLog::Unflushed> LocalPartition::prepare(FlushMode mode, bool with_active) {
  Unflushed result;
  Segments segments;
  Segments indexed;
  bool side = false;
  {
    const MutexLock lock(mutex_);
    if (durability_lost_) {
      // Nobody may take it for flushed and forget what the write-ahead log has of it.
      return failure_.value_or(
          Error(Errc::kIo, fmt::format("{} has lost unknown bytes", options_.name.to_string())));
    }
    segments = unflushed_segments(with_active, &result.end);
    indexed = segments_.unsynced_indexes();
    side = side_changes_ != side_flushed_;
  }
  for (const std::shared_ptr<Segment>& segment : indexed) {
    WEIR_TRY(segment->write_aborted(false));
  }
  for (const std::shared_ptr<Segment>& segment : segments) {
    WEIR_TRY(segment->write_aborted(false));
  }
  if (with_active) {
    capture_producers(result.end);
  }
  if (mode == FlushMode::kByFile) {
    for (const std::shared_ptr<Segment>& segment : segments) {
      WEIR_TRY_ASSIGN(std::shared_ptr<File> file, segment->file());
      result.files.push_back(std::move(file));
    }
    WEIR_TRY(add_index_files(indexed, result));
    WEIR_TRY(add_transaction_indexes(segments, result));
  }
  if (side && folder_exists_ && mode == FlushMode::kByFile) {
    WEIR_TRY(add_side_files(result));
  } else if (side && folder_exists_) {
    WEIR_TRY(write_metadata(false));
    WEIR_TRY(write_epochs(false));
  }
  const MutexLock lock(mutex_);
  side_prepared_ = side_changes_;
  segments_.begin_index_flush();
  return result;
}

// Appends wait meanwhile, so the syncs are left to the caller. The exception is a change of the
// epochs on disk, which a crash must not lose together with their replacement.
Status LocalPartition::add_side_files(Unflushed& result) {
  std::string epochs;
  {
    const MutexLock lock(mutex_);
    epochs = epochs_.encode();
  }
  const std::string epochs_path = join_path(options_.path, LeaderEpochCache::kFileName);
  const Result<std::string> stored = read_file(environment_.files, epochs_path);
  if (!stored.ok() || *stored != epochs) {
    WEIR_TRY(write_epochs(stored.ok() || stored.error().code() != Errc::kNotFound));
  }
  WEIR_TRY(write_metadata(false));
  for (const std::string& path : {epochs_path, join_path(options_.path, kPartitionMetadataName)}) {
    Result<std::shared_ptr<File>> file = environment_.files.open(path, OpenMode::kReadWrite);
    if (file.ok()) {
      result.files.push_back(*std::move(file));
    } else if (file.error().code() != Errc::kNotFound) {  // a log without a topic id has none
      return std::move(file).error();
    }
  }
  result.folders = {parent_path(options_.path), options_.path};
  return Status();
}

// A start after a crash trusts the index of a segment below the recovery point until a look-up
// finds it out.
Status LocalPartition::add_index_files(const Segments& segments, Unflushed& result) const {
  for (const std::shared_ptr<Segment>& segment : segments) {
    std::vector<std::string> paths = {segment->path(kOffsetIndexSuffix),
                                      segment->path(kTimeIndexSuffix),
                                      snapshot_path(options_.path, segment->next_offset())};
    if (segment->has_aborted()) {
      paths.push_back(segment->path(kTransactionIndexSuffix));
    }
    for (const std::string& path : paths) {
      Result<std::shared_ptr<File>> file = environment_.files.open(path, OpenMode::kReadWrite);
      if (file.ok()) {
        result.files.push_back(*std::move(file));
      } else if (file.error().code() != Errc::kNotFound) {  // it went with its segment
        return std::move(file).error();
      }
    }
  }
  return Status();
}

Status LocalPartition::add_transaction_indexes(const Segments& segments, Unflushed& result) const {
  for (const std::shared_ptr<Segment>& segment : segments) {
    if (!segment->has_aborted()) {
      continue;
    }
    Result<std::shared_ptr<File>> file =
        environment_.files.open(segment->path(kTransactionIndexSuffix), OpenMode::kReadWrite);
    if (file.ok()) {
      result.files.push_back(*std::move(file));
    } else if (file.error().code() != Errc::kNotFound) {  // the next start rebuilds a deleted one
      return std::move(file).error();
    }
  }
  return Status();
}

bool LocalPartition::on_flushed(Offset end) {
  Status written = write_checksums(end);
  if (!written.ok()) {
    // The recovery point stays: what a side-car says above it is not believed after a crash.
    WEIR_WARN("checksums not written, the next flush tries again partition={} error=\"{}\"",
              options_.name.to_string(), written.error().message());
    return false;
  }
  update_transaction_manifest();
  // A failed write is reported to only one sync, which may be that of a concurrent sync_all().
  const MutexLock appending(append_mutex_);
  const MutexLock lock(mutex_);
  mark_flushed(std::min(end, flush_limit_));
  return !durability_lost_;
}

// Files alone do not make a group durable, nor what follows a record of another log: the other
// files may not have it.
Offset LocalPartition::flushed_end(Offset end) const {
  return transactional_end_ > offsets_.durable_end() ? std::min(end, offsets_.durable_end()) : end;
}

void LocalPartition::mark_flushed(Offset end) {
  end = flushed_end(end);
  if (!durability_lost_ && !truncating_) {
    recovery_point_ = std::max(recovery_point_, end);
    if (captured_producers_ && captured_producers_->offset <= recovery_point_) {
      flushed_producers_ = std::exchange(captured_producers_, std::nullopt);
    }
    WEIR_ASSERT(side_flushed_ <= side_prepared_);
    WEIR_ASSERT(side_prepared_ <= side_changes_);
    side_flushed_ = side_prepared_;
    segments_.finish_index_flush();
  }
}

void LocalPartition::on_durable(Offset end, std::uint32_t generation) {
  const MutexLock lock(mutex_);
  if (generation == generation_) {
    WEIR_ASSERT(end <= offsets_.end());
    mark_durable(end);
  }
}

void LocalPartition::mark_durable(Offset end) {
  if (!durability_lost_) {
    offsets_.advance_durable_end(end);
  }
}

void LocalPartition::on_durability_lost(const Error& error) {
  {
    const MutexLock lock(mutex_);
    durability_lost_ = true;
  }
  (void)poison(
      Error(Errc::kIo, fmt::format("sync failed, unknown bytes are lost: {}", error.message())));
  notify_waiters();
}

Offset LocalPartition::recovery_point() const {
  const MutexLock lock(mutex_);
  return recovery_point_;
}

// Syncs the files directly, without waiting for the write-ahead log.
Status LocalPartition::sync_all(FlushMode mode) {
  const Result<Unflushed> prepared = prepare(mode, true);
  if (!prepared.ok() && is_shortage(prepared.error().code())) {
    return prepared.error();
  }
  Status synced = prepared.status();
  const Unflushed unflushed = prepared.ok() ? *prepared : Unflushed();
  for (const std::shared_ptr<File>& file : unflushed.files) {
    if (synced.ok()) {
      synced = file->sync();
    }
  }
  for (const std::string& folder : unflushed.folders) {
    if (synced.ok()) {
      synced = environment_.files.sync_directory(folder);
    }
  }
  if (synced.ok()) {
    synced = write_checksums(unflushed.end);
  }
  if (!synced.ok()) {
    on_durability_lost(synced.error());
    return health();
  }
  if (mode == FlushMode::kByDisk) {
    return Status();  // nothing is durable yet: the caller syncs the disk and tells on_flushed()
  }
  const MutexLock lock(mutex_);
  mark_flushed(unflushed.end);
  mark_durable(flushed_end(unflushed.end));
  return Status();
}

Status LocalPartition::flush() {
  Status flushed;
  std::optional<ProducersAt> synced;  // but above the recovery point
  {
    const MutexLock appending(append_mutex_);
    flushed = check_open();
    if (flushed.ok()) {
      flushed = sync_all(FlushMode::kByFile);
    }
    if (flushed.ok() && !options_.replicated && environment_.durability != nullptr) {
      const MutexLock lock(mutex_);
      synced = captured_producers_;
    }
  }
  notify_waiters();
  // Transactional batches count only once the write-ahead log has them. Draining before the sync
  // would not suffice, because a busy producer appends more in between.
  if (synced) {
    environment_.durability->drain();
    const MutexLock lock(mutex_);
    if (!durability_lost_ && synced->offset <= offsets_.durable_end()) {
      recovery_point_ = std::max(recovery_point_, synced->offset);
      if (!flushed_producers_ || flushed_producers_->offset < synced->offset) {
        flushed_producers_ = std::move(synced);
      }
    }
  }
  return flushed;
}

void LocalPartition::start_deferred_sync() {
  if (environment_.durability != nullptr) {
    environment_.durability->start_deferred();
  }
}

void LocalPartition::release_idle() {
  std::shared_ptr<Segment> active;
  {
    const MutexLock lock(mutex_);
    if (std::exchange(end_when_released_, offsets_.end()) != offsets_.end() || closed_) {
      return;
    }
    tail_.clear();
    count_tail();
    active = segments_.last();
  }
  if (active != nullptr) {
    active->close_file();
    if (environment_.resources != nullptr) {
      environment_.resources->closed(*active);
    }
  }
}

Status LocalPartition::close(FlushMode mode) {
  Status closed;
  {
    const MutexLock names(names_mutex_);
    const MutexLock appending(append_mutex_);
    {
      const MutexLock lock(mutex_);
      if (closed_) {
        return failure_ ? Status(*failure_) : Status();
      }
      closed_ = true;
      flush_limit_ = kOffsetMax;
    }
    closed = options_.read_only ? Status() : close_files(mode);
    Segments segments;
    {
      const MutexLock lock(mutex_);
      offsets_.stop_publishing();
      segments_.forget_reads();
      tail_.clear();
      count_tail();
      segments = segments_.all();
    }
    if (!segments.empty()) {
      segments.back()->seal(offsets().log_end);
    }
    if (closed.ok()) {
      update_transaction_manifest();
    }
    for (const std::shared_ptr<Segment>& segment : segments) {
      segment->release();
    }
  }
  notify_waiters();
  return closed;
}

Status LocalPartition::close_files(FlushMode mode) {
  {
    const MutexLock lock(mutex_);
    WEIR_ASSERT(closed_);
    if (failure_) {
      return *failure_;
    }
  }
  if (!unclean_) {
    return Status();
  }
  const bool durable = mode == FlushMode::kByFile;
  if (epochs_dirty_ && folder_exists_) {
    if (Status written = write_epochs(durable); !written.ok()) {
      WEIR_WARN("leader epochs not written partition={} error=\"{}\"", options_.name.to_string(),
                written.error().message());
    }
  }
  WEIR_TRY(sync_all(mode));
  if (active_ == nullptr) {
    return Status();
  }
  WEIR_TRY(active_->trim());
  if (Status synced = durable ? active_->sync() : Status(); !synced.ok()) {
    on_durability_lost(synced.error());
    return synced;
  }
  if (has_snapshots_ || !producers_.empty()) {
    write_snapshot(offsets().log_end, durable);
  }
  // Without index files the next start makes them from the log.
  if (Status indexed = active_->write_indexes(durable); !indexed.ok()) {
    WEIR_WARN("index not written file={} error=\"{}\"", active_->path(kLogSuffix),
              indexed.error().message());
  }
  return durable ? environment_.files.sync_directory(options_.path) : Status();
}

}  // namespace weir::log
