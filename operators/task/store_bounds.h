#pragma once

#include <weir/operators/internal/flow.h>
#include <weir/state/key_value_store.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

namespace weir::internal {

// Suspends weir.store.hot.max.bytes for the stores of a task until it can commit.
//
// One record or one released result may change any number of rows, and a task cannot commit in the
// middle of it. A store that refused these changes would do so again at every start.
//
// Ownership: borrows both arguments. Threading: confined to the task.
// Bounds:    what one record or one Piece changes; the task commits directly afterwards.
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
    }
    suspended_.clear();
  }

  bool is_suspended() const { return !suspended_.empty(); }

 private:
  static constexpr std::size_t kUnbounded = SIZE_MAX / 4;

  const std::vector<state::KeyValueStore*>& stores_;
  TaskContext& task_;
  std::vector<std::pair<state::KeyValueStore*, std::size_t>> suspended_;  // with their bounds
};

class NodeClock;
class ReleasePauses;

// The part of a task's Wiring that only the library's own operators use.
class TaskWiring {
 public:
  virtual ~TaskWiring() = default;
  virtual StoreBounds& store_bounds() = 0;
  virtual ReleasePauses& release_pauses() = 0;
  // Of the node that is being made.
  virtual NodeClock& node_clock() = 0;
};

inline StoreBounds& store_bounds_of(Wiring& wiring) {
  return dynamic_cast<TaskWiring&>(wiring).store_bounds();
}

}  // namespace weir::internal
