#pragma once

#include "operators/commit/store_lifecycle.h"

#include <weir/operators/instances.h>
#include <weir/runtime/thread_annotations.h>

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// The open store partitions of an instance. It lends each to one thread at a time, so that a store
// passes between tasks and standbys without being reloaded.
//
// Threading: thread-safe; no lock is held while a store opens or closes.
class StorePool {
 public:
  using Id = std::pair<std::string, PartitionId>;
  using Opener = std::function<Result<std::unique_ptr<StoreLifecycle>>(const Id&)>;

  explicit StorePool(Opener open) : open_(std::move(open)) {}

  // Returns null while the store is lent; is_wanted() then tells its holder.
  Result<StoreLifecycle*> acquire(const Id& id);
  bool is_wanted(const StoreLifecycle& store) const;
  // Returns a store that has no uncommitted changes. It stays open.
  void release(const StoreLifecycle& store);
  // Returns a store and closes it without a checkpoint.
  void discard(const StoreLifecycle& store);
  // Unless the store is lent: checkpoints and closes it if it is open, then calls `while_closed`.
  Status retire(const Id& id, const std::function<Status()>& while_closed = {});
  Status retire_all();
  // Closes all stores without checkpoints. Requires: no thread uses one.
  void clear();

  // Records how far a lent store has read its changelog.
  void report(const StoreLifecycle& store, const StoreLifecycle::Tail& tail, bool is_standby);
  std::vector<RestoreProgress> progress() const;

 private:
  struct Entry {
    std::unique_ptr<StoreLifecycle> store;  // only the borrower accesses it
    bool is_lent = false;
    bool is_wanted = false;
    std::optional<RestoreProgress> progress;
  };
  Entry* lend(const Id& id);
  void take_back(const Id& id);

  const Opener open_;
  mutable Mutex mutex_;
  std::map<Id, Entry> entries_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
