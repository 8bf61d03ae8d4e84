#include "log/storage/remote/read_ahead.h"

#include <algorithm>

namespace weir::log {
namespace {

constexpr std::size_t kFirstWindowBytes = 4U << 20U;
constexpr std::size_t kWindowGrowth = 4;
// Large enough that the cost of a request is small, and small enough for several in each window.
constexpr std::size_t kAheadRequestBytesMax = 8U << 20U;
constexpr std::size_t kSegmentsAheadMax = 64;
constexpr std::chrono::seconds kStreamIdleTime{5};

}  // namespace

std::size_t ReadAhead::window_for(const PieceKey& key, Outcome outcome) {
  const MonotonicTime now = clock_.monotonic();
  const MutexLock lock(mutex_);
  if (now - pruned_at_ > kStreamIdleTime) {
    pruned_at_ = now;
    std::erase_if(streams_, [now](const auto& entry) {
      return now - entry.second.read_at > kStreamIdleTime;
    });
  }
  Stream& stream = streams_[{key.topic_id, key.partition}];
  stream.read_at = now;
  const bool has_moved = std::exchange(stream.last, key) != key;
  if (stream.window_bytes == 0) {
    stream.window_bytes = kFirstWindowBytes;
  } else if (has_moved && outcome == Outcome::kMiss) {
    stream.window_bytes = std::min(stream.window_bytes * kWindowGrowth, bytes_max_);
  }
  // After a wait, the .meta objects of later segments may have arrived.
  const bool had_missed = std::exchange(stream.has_missed, outcome == Outcome::kMiss);
  return has_moved || had_missed ? std::min(stream.window_bytes, bytes_max_ / streams_.size()) : 0;
}

// Requests those of the blocks that are absent and start inside the window. A request extends past
// the window, so that a window that slides block by block still makes large requests.
bool ReadAhead::prefetch_blocks(const PieceRange& range, std::size_t window_bytes,
                                std::size_t& ahead_bytes) {
  const std::size_t request_bytes_max = std::min(window_bytes / 4, kAheadRequestBytesMax);
  const auto is_absent = [&](std::size_t index) {
    return !cache_.contains(PieceRange{range.manifest, range.segment, range.first + index}.key());
  };
  for (std::size_t at = 0; at < range.blocks.size();) {
    std::size_t bytes = range.blocks[at].size_bytes;
    std::size_t end = at + 1;
    if (ahead_bytes + bytes > window_bytes) {
      ahead_bytes += range.blocks.back().position - range.blocks[at].position + bytes;
      return true;
    }
    if (is_absent(at)) {
      while (end < range.blocks.size() &&
             bytes + range.blocks[end].size_bytes <= request_bytes_max && is_absent(end)) {
        bytes += range.blocks[end++].size_bytes;
      }
      if (!cache_.prefetch({range.manifest, range.segment, range.first + at,
                            range.blocks.subspan(at, end - at)})) {
        return false;
      }
    }
    ahead_bytes += bytes;
    at = end;
  }
  return true;
}

void ReadAhead::advance(const PieceRange& at, const SegmentMeta* meta, Offset limit,
                        Outcome outcome) {
  const std::size_t window_bytes = window_for(at.key(), outcome);
  std::size_t ahead_bytes = meta == nullptr ? at.segment.size_bytes : 0;
  if (window_bytes == 0 ||
      (meta != nullptr && !prefetch_blocks({at.manifest, at.segment, at.first + 1,
                                            std::span(meta->blocks).subspan(at.first + 1)},
                                           window_bytes, ahead_bytes))) {
    return;
  }
  // The .meta objects are a second window ahead, since the blocks cannot be located without them.
  const RemoteSegment* segment = at.manifest.segment_from(at.segment.next_offset);
  for (std::size_t count = 0; segment != nullptr && segment->base_offset < limit &&
                              count < kSegmentsAheadMax && ahead_bytes < 2 * window_bytes;
       ++count, segment = at.manifest.segment_from(segment->next_offset)) {
    const PieceRange range{at.manifest, *segment};
    if (const std::shared_ptr<const SegmentMeta> next = cache_.peek_meta(range.key())) {
      if (!prefetch_blocks({at.manifest, *segment, 0, next->blocks}, window_bytes, ahead_bytes)) {
        return;
      }
    } else if (cache_.contains(range.key()) || cache_.prefetch(range)) {
      ahead_bytes += segment->size_bytes;
    } else {
      return;
    }
  }
}

}  // namespace weir::log
