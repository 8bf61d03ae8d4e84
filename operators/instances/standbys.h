#pragma once

#include "operators/commit/restorer.h"
#include "operators/instances/store_pool.h"

#include <optional>
#include <set>
#include <vector>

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
  bool empty() const { return stores_.empty(); }
  // Applies new records, or releases the stores if a task needs one. Requires: !empty().
  Status step(Duration timeout);
  void release();

 private:
  Status begin(const std::set<StorePool::Id>& ids);
  Status apply(Duration timeout);
  Status discard_on_error(Status status);

  Backend& backend_;
  StorePool& pool_;
  const Clock& clock_;
  std::set<StorePool::Id> ids_;
  std::vector<StoreLifecycle*> stores_;
  std::optional<Restorer> restorer_;
  MonotonicTime began_{};
};

}  // namespace weir::internal
