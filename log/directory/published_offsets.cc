#include "log/directory/published_offsets.h"

#include "log/directory/directory_layout.h"
#include "log/storage/wal/wal_reader.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::log {

PublishedOffsets::PublishedOffsets(FileSystem& files, std::string log_folder,
                                   std::string watermarks_path,
                                   std::optional<Offset> metadata_applied)
    : files_(files),
      log_folder_(std::move(log_folder)),
      watermarks_path_(std::move(watermarks_path)),
      metadata_applied_(metadata_applied) {
  follow_writer();
  const MutexLock lock(mutex_);
  if (!watermarks_ && !path_exists(files_, join_path(log_folder_, ".kafka_cleanshutdown")) &&
      path_exists(files_, parent_path(watermarks_path_))) {
    WEIR_WARN(
        "the directory was not closed and has no readable {}, so its last records may be missing; "
        "run `weir log seal`",
        watermarks_path_);
    read_logged_ends();
  }
}

void PublishedOffsets::read_logged_ends() {
  const Result<WalContents> wal = read_wal(files_, std::string(parent_path(watermarks_path_)));
  if (!wal.ok()) {
    return;
  }
  for (const auto& [partition, tail] : wal->tails) {
    if (!tail.batches.empty()) {
      logged_ends_[partition] = tail.batches.back().header.next_offset();
    }
  }
}

void PublishedOffsets::follow_writer() {
  const MutexLock lock(mutex_);
  if (!watermarks_) {
    if (auto opened = Watermarks::open(files_, watermarks_path_); opened.ok()) {
      watermarks_ = *std::move(opened);
    }
  }
  const std::uint64_t generation = watermarks_ ? watermarks_->generation() : 0;
  if (std::exchange(generation_, generation) != generation) {
    checkpoints_ = LogCheckpoints::read(files_, log_folder_);
  }
}

void PublishedOffsets::reload_checkpoints() {
  const MutexLock lock(mutex_);
  checkpoints_ = LogCheckpoints::read(files_, log_folder_);
}

void PublishedOffsets::fill(Partition::OpenOptions& options) const {
  const MutexLock lock(mutex_);
  const std::optional<Offset> start = checkpointed(checkpoints_.log_starts, options.name);
  options.log_start = start.value_or(Offset(0));
  options.log_start_known = start.has_value();
  options.recovery_point = checkpoints_.durable_end(options.name);
  options.clean = checkpoints_.clean && checkpoints_.unreadable.empty();
}

Status PublishedOffsets::refresh(Partition& partition) const {
  const TopicPartition& name = partition.options().name;
  const PartitionOffsets at = partition.offsets();
  Offset start;
  Offset end;
  std::optional<Offset> last_stable;
  {
    const MutexLock lock(mutex_);
    if (const auto live = watermarks_
                              ? watermarks_->find(partition.options().topic_id, name.partition)
                              : std::nullopt) {
      start = live->log_start;
      end = live->high_watermark;
      last_stable = live->last_stable;
    } else {
      // Without a clean shutdown, every complete batch counts.
      const bool is_exact = checkpoints_.clean && checkpoints_.high_watermarks.contains(name);
      start =
          std::max(at.log_start, checkpointed(checkpoints_.log_starts, name).value_or(Offset(0)));
      end = std::max(
          {start, checkpoints_.durable_end(name), is_exact ? at.high_watermark : at.log_end});
      // Missing metadata records would make all topics unreadable.
      if (const auto logged = logged_ends_.find({partition.options().topic_id, name.partition});
          logged != logged_ends_.end() && name.topic != kMetadataTopic) {
        end = std::max(end, logged->second);
      }
      if (metadata_applied_) {
        end = std::max(start, checkpointed(checkpoints_.high_watermarks, name).value_or(start));
      }
    }
  }
  if (metadata_applied_ && name.topic == kMetadataTopic) {
    end = std::max(end, *metadata_applied_);
  }
  return partition.refresh(start, end, last_stable);
}

}  // namespace weir::log
