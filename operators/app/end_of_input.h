#pragma once

#include "operators/task/task_id.h"

#include <weir/operators/app.h>
#include <weir/runtime/thread_annotations.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>

namespace weir::internal {

// Coordinates the stream threads at the end of a bounded input, where they commit without waiting
// for the interval, and close their windows.
// For each stage (see NodeTiming) the application is drained, and then every thread calls
// Task::close_windows() and commits. Threading: thread-safe.
class EndOfInput {
 public:
  // The stage of a round that precedes the others if time only advances (Task::announce_time), and
  // otherwise each of them (Task::announce_closing).
  static constexpr std::uint32_t kAnnouncement = UINT32_MAX;

  struct Round {
    std::uint64_t number = 0;
    std::uint32_t stage = 0;
    std::uint64_t generation = 0;    // of the thread's assignment
    Timestamp until = kNoTimestamp;  // see watch()
    friend bool operator==(const Round&, const Round&) = default;
  };
  using Drain = std::function<Result<std::unique_ptr<DrainWatch>>()>;

  struct Callbacks {
    Drain drain;
    std::function<Status()> check_alone;  // an error if other instances have tasks
    std::function<std::size_t()> tasks;   // how many must close their windows
    std::function<Status()> prepare;      // after each drain that a round follows
    std::function<Status()> error;        // returns the application's error
  };

  // The watch borrows this object, and proceeds only while it is polled. Time advances to `until`;
  // kNoTimestamp closes all windows.
  // Errors: kInvalidArgument if another watch is unfinished; those of `drain`.
  Result<std::unique_ptr<DrainWatch>> watch(const Plan& plan, std::size_t threads,
                                            Callbacks callbacks, Timestamp until = kNoTimestamp);
  // That of the unfinished watch.
  Timestamp until() const;

  // `wake` ends the thread's wait for records. It is called with a lock held; null removes it.
  void set_waker(std::size_t thread, std::function<void()> wake);
  // Wakes the threads. is_draining() is true while any copy of the result exists.
  std::shared_ptr<const void> begin_drain();
  bool is_draining() const;

  // Whether a round has begun that some thread may not have completed.
  bool is_closing() const;
  // The round that this thread has yet to complete with its current tasks.
  std::optional<Round> pending(std::size_t thread, std::uint64_t generation,
                               const std::set<TaskId>& tasks) const;
  // Call after the commit.
  void complete(std::size_t thread, const Round& round, const std::set<TaskId>& tasks);

 private:
  class Watch;

  void begin_round(std::uint32_t stage);
  enum class Progress { kRunning, kLacksTasks, kEnded };
  Progress try_end_round(std::size_t threads, std::size_t tasks);
  void release();
  void wake_threads() const WEIR_REQUIRES(mutex_);

  mutable Mutex mutex_;
  std::map<std::size_t, std::function<void()>> wakers_ WEIR_GUARDED_BY(mutex_);
  std::weak_ptr<const void> drain_ WEIR_GUARDED_BY(mutex_);
  bool is_watched_ WEIR_GUARDED_BY(mutex_) = false;
  Timestamp until_ WEIR_GUARDED_BY(mutex_) = kNoTimestamp;
  std::uint64_t number_ WEIR_GUARDED_BY(mutex_) = 0;
  std::optional<std::uint32_t> stage_ WEIR_GUARDED_BY(mutex_);
  std::map<std::size_t, Round> completed_ WEIR_GUARDED_BY(mutex_);
  std::set<TaskId> closed_ WEIR_GUARDED_BY(mutex_);  // in this round
};

}  // namespace weir::internal
