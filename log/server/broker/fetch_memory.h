#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/clock.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/thread_annotations.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <vector>

namespace weir::log::broker {

// Accounts for the records in fetch responses that the transport still holds. A response counts
// until the transport drops the buffer of its header. Small responses are not counted.
// Threading: thread-safe.
class FetchMemory {
 public:
  static constexpr std::size_t kCountedBytesMin = 64U << 10U;

  explicit FetchMemory(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // How many of `wanted` bytes a response may have. One response takes at most a quarter of what
  // the budget allows for all, and one that is too small to be counted is always granted.
  std::size_t grant(std::size_t wanted) {
    const std::size_t pool = budget_share() / 4;
    const std::size_t bytes_max = std::min(bytes_max_, pool);
    if (used_.load() + wanted > bytes_max) {
      const MutexLock lock(mutex_);
      release_sent();
    }
    const std::size_t left = bytes_max - std::min(bytes_max, used_.load());
    return std::min(wanted, std::max(std::min(left, pool / 4), kCountedBytesMin - 1));
  }

  // Whether not even one batch may be read. Stalled clients cannot prolong this:
  // - A fetch that can wait does so while recent responses take half of the share.
  // - Any fetch is refused above the total at which the transport closes connections. The excess is
  //   responses that have not reached the transport yet.
  bool is_overdrawn(MonotonicTime now, bool can_wait) {
    const std::size_t half = budget_share() / 2;
    if (used_.load() <= half) {
      return false;
    }
    const MutexLock lock(mutex_);
    release_sent();
    std::size_t largest = 0;
    std::size_t recent = 0;
    for (const Response& response : responses_) {
      largest = std::max(largest, response.bytes);
      recent += now - response.created < kRecentAgeMax ? response.bytes : 0;
    }
    return (can_wait && recent > half) || used_.load() - largest > 3 * half;
  }

  void count(const SharedBytes& header, std::size_t bytes, MonotonicTime now) {
    if (bytes >= kCountedBytesMin) {
      const MutexLock lock(mutex_);
      release_sent();
      responses_.push_back({header, bytes, now});
      used_ += bytes;
    }
  }

 private:
  static constexpr Duration kRecentAgeMax = std::chrono::seconds(1);

  struct Response {
    SharedBytes header;
    std::size_t bytes = 0;
    MonotonicTime created{};
  };

  static std::size_t budget_share() {
    return MemoryBudget::process().share(MemoryUse::kConnections);
  }

  void release_sent() WEIR_REQUIRES(mutex_) {
    std::erase_if(responses_, [this](const Response& response) {
      const bool is_sent = response.header.is_unique();
      used_ -= is_sent ? response.bytes : 0;
      return is_sent;
    });
  }

  const std::size_t bytes_max_;
  std::atomic<std::size_t> used_{0};
  Mutex mutex_;
  std::vector<Response> responses_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log::broker
