#pragma once

#include "operators/app/app_core.h"
#include "operators/app/task_inputs.h"
#include "operators/app/task_manager.h"
#include "operators/app/task_membership.h"
#include "operators/instances/progress_watch.h"

#include <weir/runtime/lease.h>

#include <cstdint>
#include <string>
#include <vector>

namespace weir::internal {

// Tells a ProgressWatch what a stream thread waits for, and publishes a stall on its SampleBoard.
//
// Threading: confined to the thread.
class ThreadStalls {
 public:
  // All outlive it.
  struct Parts {
    const TaskMembership& membership;
    const Lease& lease;
    TaskManager& tasks;
    const TaskInputs& inputs;
    const Counter& commits;
  };

  ThreadStalls(AppCore& core, std::size_t thread, Parts parts)
      : core_(core), board_(core.sample_board(thread)), parts_(parts) {}

  // The error makes the thread recreate its tasks.
  void note_revival(const Error& error);
  // Call after each round of the thread.
  void step();

 private:
  using Waits = std::vector<ProgressWatch::Wait>;

  void add_start(Waits& waits);
  void add_tasks(Waits& waits);
  void add_revivals(Waits& waits, MonotonicTime now);
  bool may_leave_unread(const Task& task);

  AppCore& core_;
  SampleBoard& board_;
  const Parts parts_;
  ProgressWatch watch_;
  std::uint64_t revivals_ = 0;  // since the last commit
  std::uint64_t commits_at_revival_ = 0;
  std::string last_error_;
  MonotonicTime busy_at_{};  // when anything last waited or failed
};

}  // namespace weir::internal
