#pragma once

#include <weir/runtime/clock.h>

#include <chrono>
#include <cstddef>

namespace weir::log {

// Decides which full batches of a writer may wait for their sync. Those of a sustained stream do, so
// that they form runs that are large enough to be written once
// (docs/adr/0007-write-ahead-log-with-direct-writes.md).
//
// Threading: confined to its owner.
class SyncDeferral {
 public:
  // A stream is sustained after this many bytes without a pause of kDelayMax.
  static constexpr std::size_t kStreamBytesMin = 256U << 10U;
  // A batch that follows a deferred one by this much is not deferred, and so syncs both.
  static constexpr Duration kDelayMax = std::chrono::milliseconds(250);

  bool defers(std::size_t batch_bytes, MonotonicTime now) {
    stream_bytes_ = (now - last_batch_ < kDelayMax ? stream_bytes_ : 0) + batch_bytes;
    last_batch_ = now;
    if (stream_bytes_ - batch_bytes >= kStreamBytesMin && now - last_sync_ < kDelayMax) {
      return true;
    }
    last_sync_ = now;
    return false;
  }

 private:
  std::size_t stream_bytes_ = 0;
  MonotonicTime last_batch_{};
  MonotonicTime last_sync_{};
};

}  // namespace weir::log
