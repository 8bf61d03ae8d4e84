#pragma once

#include "log/storage/remote/download_cache.h"

#include <map>
#include <utility>

namespace weir::log {

// Starts the downloads that a sequential reader needs next, across the ends of segments.
//
// Each partition has a window, which grows whenever its reader has to wait. The partitions that
// are being read share `bytes_max` equally.
//
// Threading: thread-safe. Ownership: borrows the cache and the clock.
// Bounds:    an entry for each partition that was read in the last few seconds.
class ReadAhead {
 public:
  enum class Outcome { kHit, kMiss };

  ReadAhead(DownloadCache& cache, const Clock& clock, std::size_t bytes_max)
      : cache_(cache), clock_(clock), bytes_max_(bytes_max) {}

  // A reader has asked for the one piece `at`. `meta` is that of its segment, or null if `at` is
  // the .meta object.
  void advance(const PieceRange& at, const SegmentMeta* meta, Offset limit, Outcome outcome);

 private:
  struct Stream {
    std::size_t window_bytes = 0;
    PieceKey last = {};
    MonotonicTime read_at{};
    bool has_missed = false;
  };

  // 0 if nothing has changed since the last call.
  std::size_t window_for(const PieceKey& key, Outcome outcome);
  bool prefetch_blocks(const PieceRange& range, std::size_t window_bytes, std::size_t& ahead_bytes);

  DownloadCache& cache_;
  const Clock& clock_;
  const std::size_t bytes_max_;
  Mutex mutex_;
  std::map<std::pair<Uuid, PartitionId>, Stream> streams_ WEIR_GUARDED_BY(mutex_);
  MonotonicTime pruned_at_ WEIR_GUARDED_BY(mutex_){};
};

}  // namespace weir::log
