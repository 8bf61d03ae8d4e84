#pragma once

#include <weir/runtime/memory_budget.h>

#include <cstddef>

namespace weir::internal {

// The memory of a buffer of partial aggregates. The buffer keeps its capacity when it is flushed, so
// the charge is its largest size.
//
// Threading: confined to the task.
class CombinerMemory {
 public:
  CombinerMemory() = default;
  // A copy of a buffer is charged when it grows.
  CombinerMemory(const CombinerMemory& /*other*/) {}
  CombinerMemory& operator=(const CombinerMemory& /*other*/) { return *this; }
  ~CombinerMemory() = default;

  // Returns false if the buffer must be flushed at this size, because the budget's share is used up.
  bool allows(std::size_t bytes) {
    constexpr std::size_t kStepBytes = 64U << 10U;
    constexpr std::size_t kAlwaysAllowedBytes = 256U << 10U;
    if (bytes <= charge_.bytes()) [[likely]] {
      return true;
    }
    if (charge_.bytes() >= kAlwaysAllowedBytes &&
        MemoryBudget::process().is_full(MemoryUse::kProduce)) {
      return false;
    }
    charge_.set(bytes + kStepBytes);
    return true;
  }

 private:
  MemoryCharge charge_{MemoryUse::kProduce};
};

}  // namespace weir::internal
