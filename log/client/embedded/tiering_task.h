#pragma once

#include "log/client/embedded/periodic_task.h"
#include "log/directory/log_directory.h"

#include <functional>
#include <memory>

namespace weir::log {

// Runs the steps of a directory's tiered storage. With a bucket it has its own thread, so that a
// slow request delays no other task, and a change of topics wakes it.
//
// Threading: confined to its owner.
class TieringTask {
 public:
  // Nothing is done while `is_paused`. `directory` and `executor` outlive the task.
  TieringTask(LogDirectory& directory, Executor& executor, std::function<bool()> is_paused);
  // Ends the directory's tiered storage, including its reads.
  ~TieringTask();
  TieringTask(const TieringTask&) = delete;
  TieringTask& operator=(const TieringTask&) = delete;

 private:
  LogDirectory& directory_;
  std::unique_ptr<Executor> thread_;
  PeriodicTask task_;
  const std::shared_ptr<Notifier> topic_waiter_;
};

}  // namespace weir::log
