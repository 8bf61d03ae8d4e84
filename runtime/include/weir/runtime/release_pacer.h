#pragma once

#include <weir/runtime/clock.h>

#include <chrono>
#include <cstdint>

/// @file
/// Internal: paces the commits that precede the end of the commit interval.

/// @cond INTERNAL
namespace weir::internal {

// What a stream thread or a session engine has produced that consumers cannot see yet.
struct PendingOutput {
  bool is_caught_up = false;  // no record is ready, and none is left to fetch
  bool has_work = false;      // records were processed since the last commit
  bool is_buffered = false;   // output that needs no commit is in the producer's buffer
};

// Decides when a thread that has caught up releases its results before the commit interval ends
// (docs/internals/tasks.md#early-commits). Pure: the caller supplies the time.
//
// Bounds: releases take at most a fifth of the thread's time, but no record delays the next one by
//         more than kCostPerRecordMax. On a shared log, they are kSharedSpacing apart on average.
class ReleasePacer {
 public:
  static constexpr int kCostFactor = 5;
  static constexpr Duration kCostPerRecordMax = std::chrono::milliseconds(3);
  static constexpr Duration kSharedSpacing = std::chrono::milliseconds(5);
  // Idle time counts as credit up to this, so that a record can cross several repartition topics
  // without a pause.
  static constexpr Duration kCreditMax = std::chrono::milliseconds(100);

  struct Options {
    bool commits_early = false;  // otherwise only the producer is flushed
    bool is_shared_log = false;
    bool is_unlimited = false;  // the bounds do not apply
  };
  enum class Action { kNothing, kFlush, kCommit };
  struct Step {
    Action action = Action::kNothing;
    Duration wait = Duration::max();  // until it is due
  };

  explicit ReleasePacer(const Options& options) : options_(options) {}

  // `processed`: the records of the thread since it started.
  void observe(std::uint64_t processed) { processed_ = processed; }
  // Whether so few records have come that no release has to wait, however slow the log is.
  bool is_trickle(MonotonicTime now) const;
  Step next(const PendingOutput& output, MonotonicTime now) const;
  // Call after a step was carried out.
  void released(MonotonicTime began, MonotonicTime now);
  // Call after any other commit.
  void committed() { processed_before_ = processed_; }

 private:
  Duration cost_of_records() const;

  const Options options_;
  std::uint64_t processed_ = 0;
  std::uint64_t processed_before_ = 0;  // the last release or commit
  MonotonicTime rested_at_{};           // the time of earlier releases is paid off
};

}  // namespace weir::internal
/// @endcond
