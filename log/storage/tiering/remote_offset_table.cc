#include "log/storage/tiering/remote_offset_table.h"

#include <utility>

namespace weir::log {

Status RemoteOffsetTable::load() {
  const MutexLock file(file_mutex_);
  WEIR_TRY_ASSIGN(RemoteCheckpoint read, read_remote_checkpoint(files_, path_));
  if (read == saved_) {
    return {};
  }
  set_bucket(read.url, read.owner);
  for (const auto& [key, offsets] : read.partitions) {
    const std::shared_ptr<RemoteExtent> loaded = extent(key);
    loaded->assign(offsets);
  }
  saved_ = std::move(read);
  return {};
}

Status RemoteOffsetTable::save() {
  const MutexLock file(file_mutex_);
  RemoteCheckpoint now = snapshot();
  if (now == saved_) {
    return {};
  }
  saved_.reset();  // after a failure, the file may have either content
  WEIR_TRY(write_remote_checkpoint(files_, path_, now));
  saved_ = std::move(now);
  return {};
}

std::shared_ptr<RemoteExtent> RemoteOffsetTable::extent(const Key& key) {
  const MutexLock lock(mutex_);
  std::shared_ptr<RemoteExtent>& found = extents_[key];
  if (found == nullptr) {
    found = std::make_shared<RemoteExtent>();
  }
  return found;
}

Offset RemoteOffsetTable::log_start(const PartitionView& local) {
  const Offset local_start = local.offsets().log_start;
  return extent(local)->log_start(local_start);
}

RemoteCheckpoint RemoteOffsetTable::snapshot() {
  const MutexLock lock(mutex_);
  RemoteCheckpoint all{.url = url_, .owner = owner_};
  for (auto item = extents_.begin(); item != extents_.end();) {
    // In this order: nobody can set the offsets of an extent that only the table holds.
    const bool is_held = item->second.use_count() > 1;
    const std::optional<RemoteOffsets> offsets = item->second->get();
    if (offsets) {
      all.partitions.emplace(item->first, *offsets);
    }
    item = is_held || offsets ? std::next(item) : extents_.erase(item);
  }
  return all;
}

void RemoteOffsetTable::set_bucket(std::string url, std::string owner) {
  const MutexLock lock(mutex_);
  url_ = std::move(url);
  owner_ = std::move(owner);
}

}  // namespace weir::log
