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
// (docs/reference/guarantees.md#latency). Pure: the caller supplies the time.
//
// Bounds: above kRecordsMax records per kWindow there is no early commit, and one flush per
//         kWindow. Above kTrickleRecordsMax, releases take at most half of the thread's time, or a
//         fifth on a shared log. There, they are also kSharedSpacing apart on average.
class ReleasePacer {
 public:
  static constexpr Duration kWindow = std::chrono::milliseconds(100);
  static constexpr std::uint64_t kRecordsMax = 100;
  static constexpr std::uint64_t kTrickleRecordsMax = 30;
  static constexpr Duration kSharedSpacing = std::chrono::milliseconds(5);

  struct Options {
    bool commits_early = false;  // otherwise only the producer is flushed
    bool is_shared_log = false;
  };
  enum class Action { kNothing, kFlush, kCommit };
  struct Step {
    Action action = Action::kNothing;
    Duration wait = Duration::max();  // until it is due
  };

  explicit ReleasePacer(const Options& options) : options_(options) {}

  // `processed`: the records of the thread since it started.
  void observe(std::uint64_t processed, MonotonicTime now);
  // Whether this or the previous window has more than kRecordsMax records.
  bool is_busy(MonotonicTime now) const { return now < busy_until_; }
  // Whether neither has more than kTrickleRecordsMax.
  bool is_trickle(MonotonicTime now) const { return now >= trickle_from_; }
  Step next(const PendingOutput& output, MonotonicTime now) const;
  // Call after a step was carried out.
  void released(MonotonicTime began, MonotonicTime now);
  // Call after every commit.
  void committed(MonotonicTime now) { released_at_ = now; }

 private:
  const Options options_;
  MonotonicTime window_start_{};
  std::uint64_t processed_ = 0;
  std::uint64_t processed_before_window_ = 0;
  std::uint64_t processed_before_release_ = 0;
  MonotonicTime busy_until_{};
  MonotonicTime trickle_from_{};
  MonotonicTime rested_at_{};  // the time of earlier releases is paid off
  MonotonicTime released_at_{};
};

}  // namespace weir::internal
/// @endcond
