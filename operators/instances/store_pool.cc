#include "operators/instances/store_pool.h"

namespace weir::internal {
namespace {

StorePool::Id pool_id(const StoreLifecycle& store) {
  return {store.name(), store.changelog().partition};
}

}  // namespace

StorePool::Entry* StorePool::lend(const Id& id) {
  const MutexLock lock(mutex_);
  Entry& entry = entries_[id];
  entry.is_wanted = std::exchange(entry.is_lent, true);
  return entry.is_wanted ? nullptr : &entry;
}

void StorePool::take_back(const Id& id) {
  const MutexLock lock(mutex_);
  Entry& entry = entries_.at(id);
  entry.is_lent = false;
  entry.progress.reset();
}

Result<StoreLifecycle*> StorePool::acquire(const Id& id) {
  Entry* const entry = lend(id);
  if (entry != nullptr && entry->store == nullptr) {
    Result<std::unique_ptr<StoreLifecycle>> opened = open_(id);
    if (!opened.ok()) {
      take_back(id);
      return std::move(opened).error();
    }
    entry->store = std::move(opened).value();
  }
  return entry == nullptr ? nullptr : entry->store.get();
}

bool StorePool::is_wanted(const StoreLifecycle& store) const {
  const MutexLock lock(mutex_);
  return entries_.at(pool_id(store)).is_wanted;
}

void StorePool::release(const StoreLifecycle& store) {
  take_back(pool_id(store));
}

void StorePool::discard(const StoreLifecycle& store) {
  const Id id = pool_id(store);
  std::unique_ptr<StoreLifecycle> closing;
  {
    const MutexLock lock(mutex_);
    closing = std::move(entries_.at(id).store);
  }
  closing.reset();
  take_back(id);
}

Status StorePool::retire(const Id& id, const std::function<Status()>& while_closed) {
  Entry* const entry = lend(id);
  if (entry == nullptr) {
    return {};
  }
  Status done = entry->store == nullptr ? Status() : entry->store->checkpoint();
  entry->store.reset();
  if (done.ok() && while_closed) {
    done = while_closed();
  }
  take_back(id);
  return done;
}

Status StorePool::retire_all() {
  std::vector<Id> ids;
  {
    const MutexLock lock(mutex_);
    for (const auto& [id, entry] : entries_) {
      ids.push_back(id);
    }
  }
  for (const Id& id : ids) {
    WEIR_TRY(retire(id));
  }
  return {};
}

void StorePool::clear() {
  std::map<Id, Entry> closing;
  const MutexLock lock(mutex_);
  closing.swap(entries_);
}

void StorePool::report(const StoreLifecycle& store, const StoreLifecycle::Tail& tail,
                       bool is_standby) {
  const MutexLock lock(mutex_);
  entries_.at(pool_id(store)).progress = RestoreProgress{
      store.name(), store.changelog().partition, tail.start.next_offset, tail.end, is_standby};
}

std::vector<RestoreProgress> StorePool::progress() const {
  const MutexLock lock(mutex_);
  std::vector<RestoreProgress> all;
  for (const auto& [id, entry] : entries_) {
    if (const auto& one = entry.progress; one && (one->is_standby || one->position < one->end)) {
      all.push_back(*one);
    }
  }
  return all;
}

}  // namespace weir::internal
