#pragma once

#include "operators/app/app_core.h"
#include "operators/app/wave_group.h"
#include "operators/app/wave_switch.h"
#include "operators/plan/wave_plan.h"
#include "operators/task/exchange.h"
#include "operators/task/task.h"

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <vector>

namespace weir::internal {

// Passes the records of repartitions in memory while a stream thread runs all tasks, and otherwise
// leaves them to their topics (docs/adr/0073-waves.md). In each step, the thread
//
//   1. fetches, and calls begin_wave(),
//   2. gives its tasks a turn and calls pass_on(), while that returns true,
//   3. before a commit, calls end_counting(), does the same with Flush::kAll, flushes its tasks
//      and calls spill().
//
// Threading: confined to the thread.
class WaveDriver {
 public:
  // Which buffered results of the writers go to their readers.
  enum class Flush { kOrdered, kAll };

  explicit WaveDriver(AppCore& core) : core_(core) {}

  // `tasks` are the running ones. They and `sink` live until stop() or clear().
  // Errors: the log's, if not retriable.
  Status begin_wave(std::span<Task* const> tasks, RecordSink& sink);
  // Returns whether a writer or reader is ready for a turn. Errors: what stopped a task.
  Result<bool> pass_on(Flush flush);
  // Gives the readers the counts that were added up for them.
  void end_counting();
  // Sends the unprocessed records to the topics, if there are any. Errors: the sink's.
  Status spill();
  // Returns to the topics, with all unprocessed records. Call it before the tasks change.
  Status stop();
  // The tasks are about to be discarded with their transaction.
  void clear();

  const Counter& passed_records() const { return passed_; }
  // Whether it has records that wait for a later wave.
  bool is_waiting() const;
  // The readers cannot empty the topics until the thread commits.
  bool wants_commit() const;
  // How long the thread may wait for records.
  Duration limit(Duration timeout) const;

 private:
  using Route = WaveSwitch::Route;
  struct Topic {
    const WavePlan::Topic* plan = nullptr;
    std::vector<std::pair<Task*, std::size_t>> readers = {};  // with their inputs, by partition
    std::unique_ptr<Exchange> exchange = {};                  // in memory
  };

  const WavePlan::Part& part_of(const Task& task) const {
    return plan_.parts[task.id().sub_topology];
  }
  MonotonicTime now() const { return core_.now() + stepped_; }
  std::uint64_t processed() const;
  bool can_begin(std::span<Task* const> tasks);
  Status choose_route(std::span<Task* const> tasks, RecordSink& sink);
  Status follow(Route route, std::span<Task* const> tasks, RecordSink& sink);
  void list_tasks(std::span<Task* const> tasks);
  void make_groups();
  Status open_exchanges(RecordSink& sink);
  void set_exchange(const Topic& topic, Exchange* exchange);
  bool any_exchange(const std::function<bool(const Exchange&)>& test) const;
  bool has_input(const Task& task) const;
  void hold_writers();
  void drain();
  void raise_frontiers();
  std::uint64_t observe_progress();
  bool is_waiting_outside_groups() const;
  bool needs_topics() const;
  Result<bool> are_topics_empty();
  bool has_stored_records() const;

  Counter passed_;
  AppCore& core_;
  WaveSwitch switch_;
  bool is_planned_ = false;
  bool is_ordering_ = false;  // of plan_
  WavePlan plan_;
  // All empty while the route is kTopics.
  std::vector<Task*> tasks_;  // the writers and readers
  std::vector<Topic> topics_;
  std::vector<WaveGroup> groups_;
  std::uint64_t processed_at_wave_ = 0;
  std::uint64_t progress_ = 0;
  std::vector<std::uint64_t> processed_by_;  // at that progress: outside the groups, then by group
  bool is_uneven_ = false;  // a task may have passed the common stamp while draining
  MonotonicTime ends_rested_at_{};
  Duration stepped_ = Duration::zero();  // with manual stepping, the clock may stand still
};

}  // namespace weir::internal
