#pragma once

#include "log/partition/partition.h"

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
};

// The waiting requests of one connection.
// Threading: confined to the connection, except for waker().
class WaitList {
 public:
  // `wake` asks for poll(). It is called on any thread, possibly under a lock of a partition.
  explicit WaitList(std::function<void()> wake)
      : wake_(std::move(wake)), notifier_(std::make_shared<Notifier>(wake_)) {}
  ~WaitList();
  WaitList(const WaitList&) = delete;
  WaitList& operator=(const WaitList&) = delete;

  // Tries `wait` now and whenever the high watermark of one of the partitions moves.
  void add(std::unique_ptr<Wait> wait, std::vector<std::shared_ptr<Partition>> partitions,
           Duration timeout);
  // For a wait that has its own time limit and calls waker() when it can complete.
  void add(std::unique_ptr<Wait> wait);
  const std::function<void()>& waker() const { return wake_; }

  void poll();
  // By the system clock. MonotonicTime::max() if nothing expires.
  MonotonicTime next_deadline() const { return next_deadline_; }

 private:
  struct Entry {
    std::unique_ptr<Wait> wait;
    std::vector<std::shared_ptr<Partition>> partitions;
    MonotonicTime deadline = MonotonicTime::max();
  };
  void unwatch(const Entry& entry);

  const std::function<void()> wake_;
  const std::shared_ptr<Notifier> notifier_;
  std::vector<Entry> entries_;
  MonotonicTime next_deadline_ = MonotonicTime::max();
};

}  // namespace weir::log::broker
