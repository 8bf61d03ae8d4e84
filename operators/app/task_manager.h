#pragma once

#include "operators/app/app_core.h"
#include "operators/app/commit_pacer.h"
#include "operators/app/task_sampler.h"
#include "operators/commit/committer.h"
#include "operators/commit/restorer.h"
#include "operators/query/store_registry.h"
#include "operators/task/cache_pacer.h"
#include "operators/task/task.h"

#include <map>
#include <memory>
#include <span>
#include <vector>

namespace weir::internal {

// Owns the tasks and stores of one stream thread: creates, restores, runs, rolls back and closes
// them.
//
// Threading: confined to the thread.
class TaskManager {
 public:
  // Borrows all.
  TaskManager(AppCore& core, StoreRegistry& registry, TaskSampler& sampler);
  ~TaskManager() { close(); }
  TaskManager(const TaskManager&) = delete;
  TaskManager& operator=(const TaskManager&) = delete;

  // Creates the tasks that do not exist yet and begins to restore their stores. A task whose store
  // another thread still holds is left for a later call. The specs and `sink` outlive the tasks.
  Status create(std::span<const TaskSpec* const> specs, Committer& sink);
  bool is_restoring() const { return !restoring_.empty(); }
  // Running and restoring.
  std::size_t count() const { return running_.size() + restoring_.size(); }
  // Returns true when restored_tasks() should start: if no others are left, and otherwise about
  // once a second.
  Result<bool> restore(Duration timeout);
  std::vector<std::pair<const TaskSpec*, Task*>> restored_tasks() const;
  // Adds them to tasks(), and their stores to the queries. Returns the number of restored records.
  // `lease` outlives the tasks.
  std::uint64_t activate(const Lease& lease);
  // Closes these tasks, which must be committed if they are running.
  void remove(const std::set<TaskId>& ids);
  // Discards all tasks and their uncommitted state. The stores stay open in the pool.
  void roll_back();
  // Also closes the stores, without a checkpoint.
  void close();

  // The running tasks and their stores.
  std::span<Task* const> tasks() const { return tasks_; }
  std::span<StoreLifecycle* const> stores() const { return stores_; }

  // Gives each task a turn, until a commit is due.
  Status process(CommitPacer& pacer);
  // Calls Task::flush_results() of each task.
  Status flush_results();
  // A processor or a full store needs a commit before the interval ends.
  bool wants_commit() const;
  // Adds the input record and the next step to the error of a topic that refused a timestamp.
  Error explain(Error error) const;
  bool is_warming() const;
  // Starts the checkpoints that are due, and loads checkpoints into memory for about `budget`.
  Status maintain(Duration budget);
  // Checkpoints every store that it reaches before `deadline`.
  Status checkpoint(MonotonicTime deadline);

 private:
  struct Owned {
    const TaskSpec* spec = nullptr;
    std::vector<StoreLifecycle*> stores = {};  // borrowed from the pool
    std::unique_ptr<Task> task = nullptr;
    SliceSize slice = {};
    std::vector<MetricsRegistry::Handle> metrics = {};
  };
  enum class Stores { kKeep, kRollBack, kClose };

  Status create(const TaskSpec& spec, Committer& sink);
  void register_metrics(Owned& owned);
  void report_progress();
  bool is_restored(const Owned& owned) const;
  void end_restore(const Owned& owned);
  void destroy(Owned& owned, Stores stores);
  void destroy_all(std::vector<Owned>& all, Stores stores);
  void index_running();

  AppCore& core_;
  StoreRegistry& registry_;
  TaskSampler& sampler_;
  CacheBudget cache_budget_;
  std::map<std::string, CachePacer> cache_pacers_;  // by store
  std::unique_ptr<Committer> fatal_letters_;        // see TaskParts; null if it is not needed
  std::vector<Owned> running_;
  std::vector<Owned> restoring_;
  std::vector<Task*> tasks_;             // of running_
  std::vector<StoreLifecycle*> stores_;  // of running_
  std::size_t next_task_ = 0;
  std::unique_ptr<Restorer> restorer_;  // while a task is restoring
  std::uint64_t counted_records_ = 0;   // of those that it has restored
  MonotonicTime next_start_{};
  MonotonicTime next_progress_log_{};
};

}  // namespace weir::internal
