#pragma once

#include "operators/app/app_core.h"
#include "operators/app/commit_pacer.h"
#include "operators/commit/committer.h"
#include "operators/commit/restorer.h"
#include "operators/query/store_registry.h"
#include "operators/task/task.h"

#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace weir::internal {

// Owns the tasks and stores of one stream thread: creates, restores, runs, rolls back and closes
// them.
//
// Threading: confined to the thread.
class TaskManager {
 public:
  // Borrows both.
  TaskManager(AppCore& core, StoreRegistry& registry);
  ~TaskManager() { close(); }
  TaskManager(const TaskManager&) = delete;
  TaskManager& operator=(const TaskManager&) = delete;

  // Creates one task per spec and begins to restore the stores. `sink` outlives the tasks.
  Status create(std::span<const TaskSpec> specs, RecordSink& sink);
  // Returns the number of restored records when the stores are ready; they then serve queries.
  Result<std::optional<std::uint64_t>> restore(Duration timeout);
  // Discards the tasks and their uncommitted state. The next create() reuses the stores.
  void roll_back();
  // Also closes the stores, without a checkpoint.
  void close();

  std::span<const std::unique_ptr<Task>> tasks() const { return tasks_; }
  std::span<StoreLifecycle* const> stores() const { return stores_; }

  // Gives each task a turn, until a commit is due.
  Status process(CommitPacer& pacer);
  // A processor or a full store needs a commit before the interval ends.
  bool wants_commit() const;
  bool is_warming() const;
  // Starts the checkpoints that are due, and loads checkpoints into memory for about `budget`.
  Status maintain(Duration budget);
  // Checkpoints every store that it reaches before `deadline`.
  Status checkpoint(MonotonicTime deadline);

 private:
  Result<StoreLifecycle*> open_store(const std::string& name, PartitionId partition);
  void register_metrics(Task& task);
  void close_tasks();

  AppCore& core_;
  StoreRegistry& registry_;
  CacheBudget cache_budget_;
  std::map<TopicPartition, std::unique_ptr<StoreLifecycle>> open_stores_;  // by changelog
  std::vector<StoreLifecycle*> stores_;                                    // of tasks_
  std::vector<std::unique_ptr<Task>> tasks_;
  std::vector<SliceSize> slices_;  // by task
  std::size_t next_task_ = 0;
  std::optional<Restorer> restorer_;
  std::vector<MetricsRegistry::Handle> metric_handles_;
};

}  // namespace weir::internal
