#pragma once

#include <weir/operators/internal/work_timer.h>
#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <cstddef>
#include <cstdint>
#include <unordered_set>

namespace weir::internal {

// Limits the results that wait in the record caches of one store, in all tasks of a thread, by the
// time that the functions after the store take for them. A commit must emit them all.
//
// Threading: confined to the thread. It outlives the tasks, and so remembers why they rolled back.
class CachePacer {
 public:
  // Borrows `clock`.
  CachePacer(const Clock& clock, Duration commit_interval, Duration transaction_timeout);

  void add_waiting(std::size_t results) { waiting_ += results; }
  void remove_waiting(std::size_t results) { waiting_ -= results; }
  std::size_t waiting_max() const { return waiting_max_; }
  // The cache that has added the last result must then flush.
  bool is_full() const { return waiting_ >= waiting_max_; }

  // The flush of one cache, whose results still count as waiting.
  void begin_flush();
  // Errors: kTimedOut if the other results would outlast the transaction, which is then better
  // abandoned at once. That happens at most once between two commits.
  Status emitted(ByteView key);
  void end_flush();
  void committed();

 private:
  static constexpr std::size_t kFirstResults = 32;

  std::size_t results_in(Duration time) const;
  void note_eviction(ByteView key);
  bool will_time_out();

  const Clock& clock_;
  const Duration timeout_;
  const Duration flush_time_max_;  // for keys that repeat
  const Duration flush_time_;
  Duration result_time_{};
  std::size_t waiting_ = 0;
  std::size_t waiting_max_ = kFirstResults;

  WorkTimer timer_;
  std::size_t flushed_ = 0;
  std::size_t slow_results_ = 0;  // the last ones of the flush
  Duration slow_since_{};

  std::size_t uncommitted_ = 0;  // results
  // After a rollback, the fast results come again before the slow ones, and prove nothing.
  std::size_t distrusted_ = 0;
  bool has_abandoned_ = false;

  // Hashes of the keys that left a full cache. Cleared when flush_time_max_ could not hold them.
  std::unordered_set<std::size_t> evicted_;
  std::size_t evicted_again_ = 0;
};

}  // namespace weir::internal
