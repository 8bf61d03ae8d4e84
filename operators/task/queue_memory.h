#pragma once

#include <weir/runtime/memory_budget.h>

#include <cstddef>
#include <memory>

namespace weir::internal {

// The memory of a queue that holds the earliest keys of a store and can reload the others.
// Threading: confined to the store's thread.
class QueueMemory {
 public:
  explicit QueueMemory(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  // Charges the queue's size, in steps.
  void resized(std::size_t bytes) {
    constexpr std::size_t kStepBytes = 64U << 10U;
    charge_->set(bytes / kStepBytes * kStepBytes);
  }
  // Whether a queue of this size must drop keys. Every queue may keep 1 MiB, because each reload
  // scans the store.
  bool is_exceeded_by(std::size_t bytes) const {
    constexpr std::size_t kAlwaysAllowedBytes = 1U << 20U;
    return bytes > bytes_max_ ||
           (bytes > kAlwaysAllowedBytes && MemoryBudget::process().is_full(MemoryUse::kOrdering));
  }

 private:
  std::size_t bytes_max_;
  // On the heap, so that the queue is movable.
  std::unique_ptr<MemoryCharge> charge_ = std::make_unique<MemoryCharge>(MemoryUse::kOrdering);
};

}  // namespace weir::internal
