#include "log/storage/tiering/remote_extent.h"

#include <algorithm>
#include <utility>

namespace weir::log {

std::optional<RemoteOffsets> RemoteExtent::get() const {
  if (!is_set_) {
    return std::nullopt;
  }
  const MutexLock lock(mutex_);
  return offsets_;
}

Offset RemoteExtent::log_start(Offset local_start) const {
  const std::optional<RemoteOffsets> offsets = get();
  return offsets ? std::min(offsets->log_start, local_start) : local_start;
}

void RemoteExtent::assign(std::optional<RemoteOffsets> offsets) {
  const MutexLock lock(mutex_);
  offsets_ = offsets;
  is_set_ = offsets.has_value();
}

void RemoteExtent::initialize(RemoteOffsets offsets) {
  const MutexLock lock(mutex_);
  offsets_ = offsets_.value_or(offsets);
  is_set_ = true;
}

bool RemoteExtent::raise_log_start(Offset start) {
  const MutexLock lock(mutex_);
  if (!offsets_ || start <= offsets_->log_start) {
    return false;
  }
  offsets_->log_start = start;
  return true;
}

bool RemoteExtent::set_tiered_end(Offset end) {
  const MutexLock lock(mutex_);
  return offsets_ && std::exchange(offsets_->tiered_end, end) != end;
}

void RemoteExtent::follow(const RemoteOffsets& peer, Offset peer_local_start, Offset local_start) {
  // Before the topic was tiered, this replica's retention may have been ahead of the peer's.
  const bool has_gap = local_start > std::max(peer.tiered_end, peer_local_start);
  initialize({has_gap ? local_start : peer.log_start, peer.tiered_end});
  raise_log_start(peer.log_start);
  set_tiered_end(peer.tiered_end);
}

}  // namespace weir::log
