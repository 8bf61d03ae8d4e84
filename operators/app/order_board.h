#pragma once

#include "operators/app/frontier_check.h"
#include "operators/app/input_growth.h"
#include "operators/plan/order_plan.h"

#include <weir/operators/app.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

struct TaskSpec;

// What the threads of an instance share about event-time order: the plan, the partitions of all
// sub-topologies, and news of commits. Progress itself is always read from the log.
//
// Threading: thread-safe.
class OrderBoard {
 public:
  // Borrows all.
  OrderBoard(const Plan& plan, const AppOptions& options, Backend& backend,
             const InputGrowth& growth);

  const OrderPlan& plan() const { return order_; }
  // Whether the plan needs event-time order, and weir.repartition.order allows it.
  bool is_wanted() const;
  // Logs the topics that should be ordered, but cannot.
  void warn_unordered() const;

  // Call with all tasks and lanes of the application, before any of them starts.
  void set_tasks(std::span<const TaskSpec> tasks);
  // With the partitions that the inputs have at this InputGrowth::version().
  OrderStage stage(std::size_t sub_topology) const;
  std::vector<OrderStage> stages(std::span<const std::size_t> sub_topologies) const;
  // Without its direct inputs.
  OrderStage only_ordered(OrderStage stage) const;
  bool is_stable_only(const std::string& topic_on_log) const;
  // The share of weir.repartition.ahead.max.bytes of one sub-topology in one thread.
  std::size_t allowance_bytes() const;

  // The committed times of some connected sub-topologies.
  struct Times {
    Timestamp seen = kNoTimestamp;       // the highest that one has fetched (InputProgress)
    Timestamp processed = kNoTimestamp;  // the highest that one has processed
    Timestamp release = INT64_MAX;       // the next release of those that read `topics`
  };
  // By component. `topics` are named as in the plan. Errors: Admin's.
  Result<std::vector<Times>> read_times(const std::set<std::string>& topics = {}) const;
  // Call when the application is drained, before its threads close their windows.
  Status prepare_closing();
  // The stamp time of their results: above every frontier, and the same in all threads.
  Timestamp closing_time(std::size_t sub_topology) const;

  // Until `wake` is replaced by an empty function, every notify() calls it, under a lock.
  void set_waker(std::size_t thread, std::function<void()> wake);
  // A thread has committed, or another instance has found a frontier.
  void notify();
  std::uint64_t news() const { return news_; }
  // A writer is paused until its readers commit.
  void request_commits() { ++commit_requests_; }
  std::uint64_t commit_requests() const { return commit_requests_; }

 private:
  const Plan& plan_;
  const AppOptions& options_;
  Backend& backend_;
  const InputGrowth& growth_;
  const OrderPlan order_;
  std::map<std::string, bool> is_ordered_;  // of the repartition topics, by name on the log
  std::atomic<std::uint64_t> news_{0};
  std::atomic<std::uint64_t> commit_requests_{0};

  mutable Mutex mutex_;
  std::vector<std::vector<TopicPartition>> inputs_ WEIR_GUARDED_BY(mutex_);  // by sub-topology
  std::vector<Times> closing_ WEIR_GUARDED_BY(mutex_);
  std::map<std::size_t, std::function<void()>> wakers_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
