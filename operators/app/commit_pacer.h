#pragma once

#include <weir/runtime/clock.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace weir::internal {

// The number of records that a task processes before its thread considers a commit: large for fast
// functions, one for blocking functions.
class SliceSize {
 public:
  static constexpr std::size_t kRecordsMax = 2048;
  static constexpr Duration kSlow = std::chrono::milliseconds(20);

  std::size_t records() const { return records_; }
  void observe(std::size_t processed, Duration elapsed) {
    if (elapsed > kSlow) {
      records_ = 1;
    } else if (processed == records_) {
      records_ = std::min(records_ * 4, kRecordsMax);
    }
  }

 private:
  std::size_t records_ = 1;
};

// Decides when a stream thread commits, so that transactions end before their timeout even if user
// functions block, and so that the record caches absorb the repeated updates of a backlog. Pure: the
// caller supplies the time.
class CommitPacer {
 public:
  // During a backlog, a commit is due after this time for each of its records, but not before the
  // interval. Slower records would gain nothing from fewer commits.
  static constexpr Duration kBatchTimePerRecord = std::chrono::microseconds(100);
  // Readers see progress at least this often.
  static constexpr Duration kBatchTimeMax = std::chrono::seconds(2);

  struct Options {
    Duration interval;
    Duration transaction_timeout;
    bool batches_backlog = false;
  };
  enum class Input {
    kLive,
    kBacklog,  // the thread has processed records, and more are stored
    kEnded,    // it has nothing to process, and someone waits for its commit
  };

  explicit CommitPacer(const Options& options)
      : timeout_(options.transaction_timeout),
        interval_(std::min(options.interval, timeout_ / 2)),
        batch_time_max_(options.batches_backlog ? std::min(kBatchTimeMax, timeout_ / 8)
                                                : Duration::zero()) {}

  void begin_interval(MonotonicTime now) {
    began_ = now;
    busy_since_ = now;
    records_ = 0;
    input_ = Input::kLive;
  }
  // Call after each round of processing.
  void observe(Input input) { input_ = input; }
  // Nothing has been processed in this interval yet, so no transaction is open.
  void idle(MonotonicTime now) {
    busy_since_ = now;
    input_ = Input::kLive;
  }
  void processed(std::size_t records) {
    records_ += records;
    processed_total_ += records;
  }
  std::uint64_t processed_total() const { return processed_total_; }
  // How many more records fit into this commit.
  std::size_t room() const { return records_max_ - std::min(records_, records_max_); }
  Duration until_due(MonotonicTime now) const {
    const Duration batch_time =
        std::min(kBatchTimePerRecord * static_cast<Duration::rep>(records_), batch_time_max_);
    return until(input_ == Input::kBacklog ? std::max(interval_, batch_time) : interval_, now);
  }
  // How long the thread may wait for records. A backlog that does not arrive delays no commit.
  Duration wait_max(MonotonicTime now) const { return until(interval_, now); }
  // Whether a task must yield after `records` since `began`. It gets one full slice even if a
  // commit is due, so that a short interval does not commit record by record.
  bool ends_turn(std::size_t records, MonotonicTime began, MonotonicTime now) const {
    return room() == 0 || (until_due(now) == Duration::zero() &&
                           (records >= SliceSize::kRecordsMax || now - began > SliceSize::kSlow));
  }

  // The time that a commit spends on cached results can only be estimated. After a timeout,
  // commits therefore start at one record and double while they are quick.
  void timed_out() { records_max_ = 1; }
  void committed(MonotonicTime now) {
    if (room() == 0 && now - busy_since_ < timeout_ / 4) {
      records_max_ *= 2;
    }
    begin_interval(now);
  }

 private:
  Duration until(Duration length, MonotonicTime now) const {
    return room() == 0 || input_ == Input::kEnded
               ? Duration::zero()
               : std::max(Duration(began_ + length - now), Duration::zero());
  }

  const Duration timeout_;
  const Duration interval_;
  const Duration batch_time_max_;
  Input input_ = Input::kLive;
  MonotonicTime began_{};
  MonotonicTime busy_since_{};
  std::size_t records_ = 0;
  std::size_t records_max_ = SIZE_MAX;
  std::uint64_t processed_total_ = 0;
};

}  // namespace weir::internal
