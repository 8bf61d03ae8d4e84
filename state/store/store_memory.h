#pragma once

#include <weir/runtime/memory_budget.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

namespace weir::state {

// What one store partition could use.
struct MemoryDemand {
  std::size_t bytes = 0;
  double activity = 0;  // recent uses of its rows
};

// Divides `available` in proportion to activity. No store gets more than its demand while another
// gets less, and idle stores keep a small part. Room remains for the two largest stores to copy
// their rows for a checkpoint.
std::vector<std::size_t> plan_store_memory(std::span<const MemoryDemand> demands,
                                           std::size_t available);

class StoreMemory;

// One store's part of the StoreMemory.
//
// Threading: confined to the store's thread.
class MemoryLease {
 public:
  struct Grant {
    std::size_t allowance = 0;  // above this, the store evicts rows
    std::size_t renew_at = 0;   // above this, it calls renew()
  };

  // A store that cannot give memory back is only counted, and its allowance is unlimited.
  MemoryLease(StoreMemory& memory, bool yields);
  ~MemoryLease();
  MemoryLease(const MemoryLease&) = delete;
  MemoryLease& operator=(const MemoryLease&) = delete;

  // `uses`: how often the store's rows were used since it was opened.
  Grant renew(std::size_t bytes, std::uint64_t uses);
  // Whether others may wait for memory that this store holds. Takes no lock.
  bool is_recalled() const;

 private:
  friend class StoreMemory;

  StoreMemory& memory_;
  const bool yields_;
  std::atomic<std::size_t> planned_{0};
  // Written under the mutex of `memory_`.
  std::size_t bytes_ = 0;
  std::uint64_t uses_ = 0;
  double activity_ = 0;
  double planned_activity_ = 0;
  bool is_satisfied_ = true;  // the plan covers the demand that it was made for

  bool must_trim_ = false;  // confined to the store's thread
};

// Shares MemoryUse::kStores among the store partitions of a process. Only a store's own thread can
// evict its rows, so each store asks for its allowance after every commit and whenever it has grown
// by a step. A store grows toward its planned part only as others give memory back.
//
// Threading: thread-safe.
class StoreMemory {
 public:
  // The instance for MemoryBudget::process().
  static StoreMemory& process();
  explicit StoreMemory(MemoryBudget& budget)
      : budget_(budget), charge_(MemoryUse::kStores, budget) {}

 private:
  friend class MemoryLease;

  MemoryLease::Grant renew(MemoryLease& lease, std::size_t bytes, std::uint64_t uses);
  void account(MemoryLease& lease, std::size_t bytes) WEIR_REQUIRES(mutex_);
  bool is_plan_outdated(const MemoryLease& lease, std::size_t available) const
      WEIR_REQUIRES(mutex_);
  void plan(std::size_t available) WEIR_REQUIRES(mutex_);

  MemoryBudget& budget_;
  Mutex mutex_;
  MemoryCharge charge_ WEIR_GUARDED_BY(mutex_);
  std::vector<MemoryLease*> yielding_ WEIR_GUARDED_BY(mutex_);
  std::size_t yielding_bytes_ WEIR_GUARDED_BY(mutex_) = 0;
  std::size_t pinned_bytes_ WEIR_GUARDED_BY(mutex_) = 0;
  std::size_t planned_for_ WEIR_GUARDED_BY(mutex_) = 0;  // 0: there is no plan
  std::uint64_t uses_since_plan_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint64_t uses_since_trim_ WEIR_GUARDED_BY(mutex_) = 0;
  bool was_tight_ WEIR_GUARDED_BY(mutex_) = false;
  bool has_warned_ WEIR_GUARDED_BY(mutex_) = false;
};

}  // namespace weir::state
