#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/thread_annotations.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <utility>
#include <vector>

namespace weir::log::broker {

// Accounts for the records in fetch responses that the transport still holds. A response counts
// until the transport drops the buffer of its header. Small responses are not counted.
// Threading: thread-safe.
class FetchMemory {
 public:
  static constexpr std::size_t kCountedBytesMin = 64U << 10U;

  explicit FetchMemory(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // How many of `wanted` bytes a response may have.
  std::size_t grant(std::size_t wanted) {
    const std::size_t bytes_max = std::min(bytes_max_, budget_share() / 4);
    if (used_.load() + wanted > bytes_max) {
      const MutexLock lock(mutex_);
      release_sent();
    }
    return std::min(wanted, bytes_max - std::min(bytes_max, used_.load()));
  }

  // Whether not even one batch may be read. This passes by itself: the transport closes connections
  // at a lower total, so the excess is responses that have not reached it yet.
  bool is_overdrawn() {
    const std::size_t bytes_max = budget_share() / 2 * 3;
    if (used_.load() <= bytes_max) {
      return false;
    }
    const MutexLock lock(mutex_);
    release_sent();
    std::size_t largest = 0;
    for (const auto& [header, bytes] : responses_) {
      largest = std::max(largest, bytes);
    }
    return used_.load() - largest > bytes_max;
  }

  void count(const SharedBytes& header, std::size_t bytes) {
    if (bytes >= kCountedBytesMin) {
      const MutexLock lock(mutex_);
      release_sent();
      responses_.emplace_back(header, bytes);
      used_ += bytes;
    }
  }

 private:
  static std::size_t budget_share() {
    return MemoryBudget::process().share(MemoryUse::kConnections);
  }

  void release_sent() WEIR_REQUIRES(mutex_) {
    std::erase_if(responses_, [this](const auto& response) {
      const bool is_sent = response.first.is_unique();
      used_ -= is_sent ? response.second : 0;
      return is_sent;
    });
  }

  const std::size_t bytes_max_;
  std::atomic<std::size_t> used_{0};
  Mutex mutex_;
  std::vector<std::pair<SharedBytes, std::size_t>> responses_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log::broker
