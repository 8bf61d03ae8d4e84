#pragma once

#include <weir/operators/internal/flow.h>
#include <weir/state/key_value_store.h>

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

namespace weir::internal {

class CachePacer;

// A thread's share of statestore.cache.max.bytes, used by all stores of its tasks.
// Threading: confined to the thread.
struct CacheBudget {
  std::size_t bytes_max = 0;  // 0: no caching, one result per update
  std::size_t bytes_used = 0;
};

// The record cache of one store partition: results wait in the store's list
// of pending entries and leave in the order of their last change, one for each key, when the task
// commits or the thread's share is used up.
//
// Ownership: borrows all. Threading: confined to the task.
// Bounds:    the budget and the pacer; a result over either flushes all waiting results of this store.
class StoreCache {
 public:
  using Entry = state::KeyValueStore::Entry;

  // The operator whose results wait.
  class Emission {
   public:
    virtual ~Emission() = default;
    // Forwards the entry's present value and, if the cache sends old values, the one that was
    // forwarded before it. flow.record: timestamp and headers of the last update.
    virtual void emit(const Entry& entry, NullableBytes old_value, Flow& flow) = 0;
  };

  StoreCache(state::KeyValueStore& store, TaskContext& task, CacheBudget& budget);
  StoreCache(const StoreCache&) = delete;
  StoreCache& operator=(const StoreCache&) = delete;
  ~StoreCache();

  state::KeyValueStore& store() { return store_; }
  TaskContext& task() { return task_; }
  // `can_delete`: the operator may delete entries.
  void set_emission(Emission& emission, bool can_delete, bool sends_old_values) {
    emission_ = &emission;
    can_delete_ = can_delete_ || can_delete;  // the inputs of a cogroup share a cache
    sends_old_values_ = sends_old_values;
  }
  // Borrows `pacer`.
  void set_pacer(CachePacer& pacer) { pacer_ = &pacer; }
  bool has_emission() const { return emission_ != nullptr; }
  bool sends_old_values() const { return sends_old_values_; }
  // Whether updated() wants to know what was stored before.
  bool wants_old_value() const { return sends_old_values_ && !is_caching(); }
  bool is_caching() const { return is_caching_ && budget_.bytes_max != 0; }
  // How many results may wait; 0 without caching.
  std::size_t results_max() const;
  // Forwards every update at once, whatever the budget.
  void disable_caching() { is_caching_ = false; }
  // Calls `watcher` after each update. It may delete other entries.
  void watch_updates(std::function<void(const Entry&)> watcher) {
    watchers_.push_back(std::move(watcher));
    can_delete_ = true;
  }

  // The entry was put: its result leaves now with `timestamp` (no cache), or waits and then leaves
  // with the entry's. `old_value`: see wants_old_value().
  void updated(Entry* entry, NullableBytes old_value, Timestamp timestamp, Flow& flow) {
    for (const auto& watcher : watchers_) {
      watcher(*entry);
    }
    if (!is_caching()) {
      emit_now(*entry, old_value, timestamp, flow);
      return;
    }
    if (!flow.record.headers.empty() || !headers_.empty()) [[unlikely]] {
      keep_headers(entry, flow.record.headers);
    }
    if (store_.mark_pending(entry) || headers_bytes_ != 0) {
      account(flow);
    }
  }
  // All waiting results leave. `early`: before a commit, because the cache is full.
  void flush(Timestamp stream_time, bool early = false);
  // Behind promote().
  void committed();

 private:
  void emit_now(const Entry& entry, NullableBytes old_value, Timestamp timestamp, Flow& flow);
  NullableBytes forwarded_value(const Entry& entry) const;
  void keep_headers(Entry* entry, HeadersView headers);
  void emit_pending(Timestamp stream_time, bool early);
  void pace(const Entry& emitted);
  void account(Flow& flow);
  bool is_needless_tombstone(const Entry& entry) const;

  state::KeyValueStore& store_;
  TaskContext& task_;
  CacheBudget& budget_;
  Emission* emission_ = nullptr;
  CachePacer* pacer_ = nullptr;
  std::size_t paced_results_ = 0;  // our part of those that wait in the pacer
  std::vector<std::function<void(const Entry&)>> watchers_;
  bool is_caching_ = true;
  bool can_delete_ = false;
  bool sends_old_values_ = false;
  std::size_t counted_bytes_ = 0;  // our part of budget_.bytes_used
  // Only entries whose last update had headers.
  std::unordered_map<const Entry*, Headers> headers_;
  std::size_t headers_bytes_ = 0;
  // What left in an early flush, which the committed value does not tell yet. Kept only for those
  // who ask: deletes and old values.
  std::unordered_map<const Entry*, std::optional<std::string>> emitted_early_;
};

}  // namespace weir::internal
