#pragma once

#include "log/storage/remote/remote_offsets.h"

#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <optional>

namespace weir::log {

// The RemoteOffsets of one replica, if it has any. They are always set before the local log start
// passes records that stay in the bucket, so read the local log start first.
//
// Threading: thread-safe. Without offsets, reading takes no lock.
class RemoteExtent {
 public:
  std::optional<RemoteOffsets> get() const;
  // The log start that clients see.
  Offset log_start(Offset local_start) const;

  void assign(std::optional<RemoteOffsets> offsets);
  // Does nothing if there are offsets already.
  void initialize(RemoteOffsets offsets);
  // These two do nothing without offsets, and return whether they changed them.
  bool raise_log_start(Offset start);
  bool set_tiered_end(Offset end);
  // Adopts the offsets of another replica, whose local log starts at `peer_local_start`.
  void follow(const RemoteOffsets& peer, Offset peer_local_start, Offset local_start);

 private:
  std::atomic<bool> is_set_ = false;
  mutable Mutex mutex_;
  std::optional<RemoteOffsets> offsets_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
