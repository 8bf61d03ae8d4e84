#pragma once

#include "log/storage/partition/partition.h"

#include <functional>
#include <memory>
#include <vector>

namespace weir::log::broker {

// A request that waits without a thread.
class Wait {
 public:
  virtual ~Wait() = default;
  // Replies and returns true if the wait is over. It must be over if `is_expired`.
  virtual bool try_complete(bool is_expired) = 0;
  // When to try again, even if nothing has called waker(). hold() ignores it.
  virtual MonotonicTime retry_at() const { return MonotonicTime::max(); }
};

// The waiting requests of one connection.
// Threading: confined to the connection, except for waker().
class WaitList {
 public:
  // `wake` asks for poll(). It is called on any thread, possibly under a lock of a partition.
  WaitList(const Clock& clock, std::function<void()> wake)
      : clock_(clock), wake_(std::move(wake)), notifier_(std::make_shared<Notifier>(wake_)) {}
  ~WaitList();
  WaitList(const WaitList&) = delete;
  WaitList& operator=(const WaitList&) = delete;

  // Tries `wait` now and whenever the high watermark of one of the partitions moves.
  void add(std::unique_ptr<Wait> wait, std::vector<std::shared_ptr<PartitionView>> partitions,
           Duration timeout);
  // For a wait that has its own time limit and calls waker() when it can complete.
  void add(std::unique_ptr<Wait> wait);
  // The same, but the connection starts no other request until the wait is over, and does not end
  // before. Requires: !is_held().
  void hold(std::unique_ptr<Wait> wait);
  // Holds the connection for a time.
  void pause(Duration duration);
  bool is_held() const { return held_ != nullptr || paused_until_.has_value(); }
  const std::function<void()>& waker() const { return wake_; }
  const Clock& clock() const { return clock_; }

  void poll();
  // MonotonicTime::max() if nothing expires.
  MonotonicTime next_deadline() const {
    return std::min(next_deadline_, paused_until_.value_or(MonotonicTime::max()));
  }

 private:
  struct Entry {
    std::unique_ptr<Wait> wait;
    std::vector<std::shared_ptr<PartitionView>> partitions;
    MonotonicTime deadline = MonotonicTime::max();
  };
  void unwatch(const Entry& entry);

  const Clock& clock_;
  const std::function<void()> wake_;
  const std::shared_ptr<Notifier> notifier_;
  std::vector<Entry> entries_;
  std::unique_ptr<Wait> held_;
  std::optional<MonotonicTime> paused_until_;
  MonotonicTime next_deadline_ = MonotonicTime::max();
};

}  // namespace weir::log::broker
