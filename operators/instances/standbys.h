#pragma once

#include "operators/commit/restorer.h"
#include "operators/instances/store_pool.h"

#include <functional>
#include <map>
#include <optional>
#include <set>

namespace weir::internal {

// Keeps store partitions of other instances' tasks up to date from their changelogs.
//
// Errors:    after an error it follows nothing until the next follow().
// Threading: confined to one thread.
class Standbys {
 public:
  // Borrows everything.
  Standbys(Backend& backend, StorePool& pool, const Clock& clock)
      : backend_(backend), pool_(pool), clock_(clock) {}
  ~Standbys() { release(); }
  Standbys(const Standbys&) = delete;
  Standbys& operator=(const Standbys&) = delete;

  // Replaces the set of stores. Those that a task still holds are added by a later call.
  Status follow(const std::set<StorePool::Id>& ids);
  bool empty() const { return followed_.empty(); }
  // Applies new records, and releases the stores that tasks need. Requires: !empty().
  Status step(Duration timeout);
  // Whether the store lacks only what its task has written in about the last second.
  bool is_current(const StorePool::Id& id) const;
  void release();

 private:
  // A standby catches up in rounds, each to the end of the changelog as it was at its beginning.
  struct Followed {
    StoreLifecycle* store = nullptr;
    Offset round_end = kNoOffset;
    MonotonicTime round_began = {};
    bool is_current = false;
  };

  Status add(const std::set<StorePool::Id>& ids);
  void release_if(const std::function<bool(const StorePool::Id&, const StoreLifecycle&)>& ends);
  Status apply(Duration timeout);
  Status discard_on_error(Status status);

  Backend& backend_;
  StorePool& pool_;
  const Clock& clock_;
  std::map<StorePool::Id, Followed> followed_;
  std::optional<Restorer> restorer_;
  MonotonicTime began_{};
};

}  // namespace weir::internal
