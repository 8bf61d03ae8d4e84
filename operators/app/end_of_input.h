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

// Coordinates the stream threads while they close their windows at the end of a bounded input.
// For each stage (see NodeTiming) the application is drained, and then every thread calls
// Task::close_windows() and commits. Threading: thread-safe.
class EndOfInput {
 public:
  struct Round {
    std::uint64_t number = 0;
    std::uint32_t stage = 0;
    std::uint64_t generation = 0;  // of the thread's assignment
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

  // The watch borrows this object, and proceeds only while it is polled.
  // Errors: kInvalidArgument if another watch is unfinished; those of `drain`.
  Result<std::unique_ptr<DrainWatch>> watch(const Plan& plan, std::size_t threads,
                                            Callbacks callbacks);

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

  mutable Mutex mutex_;
  bool is_watched_ WEIR_GUARDED_BY(mutex_) = false;
  std::uint64_t number_ WEIR_GUARDED_BY(mutex_) = 0;
  std::optional<std::uint32_t> stage_ WEIR_GUARDED_BY(mutex_);
  std::map<std::size_t, Round> completed_ WEIR_GUARDED_BY(mutex_);
  std::set<TaskId> closed_ WEIR_GUARDED_BY(mutex_);  // in this round
};

}  // namespace weir::internal
