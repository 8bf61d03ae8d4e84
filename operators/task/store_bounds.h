#pragma once

#include <weir/operators/internal/flow.h>
#include <weir/state/key_value_store.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace weir::internal {

// Suspends weir.store.hot.max.bytes for the stores of a task during a large release.
//
// One advance of time may release any number of records, and a task cannot commit in the middle of
// the record that caused it. A store that refused these changes would do so again at every start.
//
// Ownership: borrows both arguments. Threading: confined to the task.
// Bounds:    what one record or one advance of time changes; the task commits directly afterwards.
class StoreBounds {
 public:
  StoreBounds(const std::vector<state::KeyValueStore*>& stores, TaskContext& task)
      : stores_(stores), task_(task) {}
  StoreBounds(const StoreBounds&) = delete;
  StoreBounds& operator=(const StoreBounds&) = delete;
  ~StoreBounds() { restore(); }

  // Call before each record that is withheld or released. Has no effect until one of the stores is full.
  void make_room() {
    if (!suspended_.empty() ||
        std::ranges::none_of(stores_, &state::KeyValueStore::needs_early_commit)) {
      return;
    }
    for (state::KeyValueStore* store : stores_) {
      if (store->options().mode != state::StoreMode::kMemory) {  // a commit would free nothing
        suspended_.emplace_back(store, store->options().hot_bytes_max);
        store->set_hot_bytes_max(kUnbounded);
        task_.set_awaits_commit(true);
        task_.interrupt();
      }
    }
  }

  // Call after the last write of a commit and before promote(), which evicts the excess.
  void restore() {
    for (const auto& [store, bound] : suspended_) {
      store->set_hot_bytes_max(bound);
      has_overgrown_ = has_overgrown_ || store->bytes_used() > 2 * bound + kSlackBytes;
    }
    suspended_.clear();
  }

  // A store grew beyond the size at which it refuses keys. Eviction does not shrink its hash
  // table, so it must be reopened to return to its bound.
  bool has_overgrown() const { return has_overgrown_; }

 private:
  static constexpr std::size_t kUnbounded = SIZE_MAX / 4;
  static constexpr std::size_t kSlackBytes = 1U << 20U;

  const std::vector<state::KeyValueStore*>& stores_;
  TaskContext& task_;
  std::vector<std::pair<state::KeyValueStore*, std::size_t>> suspended_;  // with their bounds
  bool has_overgrown_ = false;
};

// The part of a task's Wiring that only the library's own operators use.
class StoreBoundsProvider {
 public:
  virtual ~StoreBoundsProvider() = default;
  virtual StoreBounds& store_bounds() = 0;
};

inline StoreBounds& store_bounds_of(Wiring& wiring) {
  return dynamic_cast<StoreBoundsProvider&>(wiring).store_bounds();
}

}  // namespace weir::internal
