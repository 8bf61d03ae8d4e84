#pragma once

#include <weir/runtime/session_hash.h>
#include <weir/runtime/thread_annotations.h>

#include <array>
#include <atomic>
#include <cstdint>

namespace weir::internal {

// Tells without a lock or a lookup that a session of a partition is not in quarantine.
//
// Threading: thread-safe; changes need `mutex`.
class QuarantineFilter {
 public:
  // True for every session until set_loaded().
  bool may_contain(NullableBytes session) const {
    return !is_loaded() || (size_ > 0 && buckets_[bucket_of(session)] > 0);
  }
  bool is_loaded() const { return is_loaded_; }
  std::uint32_t size() const { return size_; }

  void set_loaded() { is_loaded_ = true; }
  void add(NullableBytes session) {
    ++buckets_[bucket_of(session)];
    ++size_;
  }
  void remove(NullableBytes session) {
    --buckets_[bucket_of(session)];
    --size_;
  }

  // Also orders the end of a handler with the gap timeout of its record, which both change the
  // session's rows. It is therefore held while the store is read.
  Mutex mutex;

 private:
  static constexpr std::size_t kBuckets = 1'024;
  static std::size_t bucket_of(NullableBytes session) { return lane_hash(session) % kBuckets; }

  std::atomic<bool> is_loaded_{false};
  std::atomic<std::uint32_t> size_{0};
  std::array<std::atomic<std::uint32_t>, kBuckets> buckets_{};
};

}  // namespace weir::internal
