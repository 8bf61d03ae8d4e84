#pragma once

#include "operators/app/end_of_input.h"
#include "operators/app/future_times.h"
#include "operators/app/input_ends.h"
#include "operators/app/input_growth.h"
#include "operators/app/known_commits.h"
#include "operators/app/order_board.h"
#include "operators/app/retention_warnings.h"
#include "operators/app/sample_board.h"
#include "operators/app/supervisor.h"
#include "operators/app/time_monitor.h"
#include "operators/app/topic_plan.h"
#include "operators/commit/state_directory.h"
#include "operators/instances/assignment_board.h"
#include "operators/instances/peers.h"
#include "operators/instances/store_pool.h"
#include "operators/task/key_samples.h"
#include "operators/task/serde_outages.h"
#include "operators/task/task_id.h"
#include "operators/task/task_warnings.h"
#include "operators/upgrade/placement_guard.h"
#include "operators/upgrade/plan_comparison.h"

#include <weir/operators/app.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

class InternalTopicManager;

// Longer waits are shortened to this, so that times in nanoseconds do not overflow.
inline constexpr std::chrono::milliseconds kLongestAppWait = std::chrono::years(10);

inline constexpr std::int64_t kStreamThreadsMax = 1024;

// What the threads of an application share. Everything that one thread tells another goes through
// here.
//
// Threading: thread-safe; no lock is held across calls of the log, the disk or user code.
class AppCore {
 public:
  // Borrows backend and environment.
  AppCore(Topology topology, AppOptions options, Backend& backend, Environment environment);
  ~AppCore();
  AppCore(const AppCore&) = delete;
  AppCore& operator=(const AppCore&) = delete;

  const Plan& plan() const { return topology_.plan(); }
  const AppOptions& options() const { return options_; }
  const SerdeEnvironment& serdes() const { return serdes_; }
  SerdeOutages& serde_outages() { return serde_outages_; }
  KeySamples& key_samples() { return *key_samples_; }
  TaskWarnings& task_warnings() { return task_warnings_; }
  // See TaskParts. Valid once tasks are assigned.
  std::optional<std::int64_t> ahead_max_ms(std::size_t sub_topology) const;
  NodeFactories recorded_factories() const;
  Backend& backend() { return backend_; }
  Environment& environment() { return environment_; }
  StateDirectory& directory() { return *directory_; }
  StorePool& stores() { return stores_; }
  // Set before the threads start.
  std::vector<state::KeyValueStore*>& global_stores() { return global_stores_; }
  EndOfInput& end_of_input() { return end_of_input_; }
  InputGrowth& growth() { return growth_; }
  OrderBoard& order() { return order_; }
  Peers& peers() { return peers_; }
  AssignmentBoard& board() { return board_; }
  // The members of a group, and who runs which task. Errors: the log's.
  Result<GroupView> describe_tasks(const std::string& group);
  const std::string& process_id() const { return peers_.process_id(); }
  GroupOptions member_options(const std::string& role) const { return peers_.member_options(role); }
  MetricsRegistry& metrics_registry() { return registry_; }
  TimeMonitor& time_monitor() { return time_monitor_; }
  // One for each stream thread.
  SampleBoard& sample_board(std::size_t thread) { return sample_boards_[thread]; }
  const std::deque<SampleBoard>& sample_boards() const { return sample_boards_; }
  InputEnds& input_ends() { return input_ends_; }
  MonotonicTime now() const { return environment_.clock.monotonic(); }
  bool is_repartition(const std::string& topic_on_log) const {
    return repartition_topics_.contains(topic_on_log);
  }
  // Whether others write the topic, and this application reads it.
  bool is_input(const std::string& topic_on_log) const {
    return readers_.contains(topic_on_log) && !is_repartition(topic_on_log);
  }
  // Where the tasks set records aside. Empty in a run that keeps nothing, unless a topic is named.
  std::string letter_topic() const;
  // Creates the default one. Errors: the log's.
  Status create_letter_topic();
  // The number of families into which the application divides an input; 0 for another topic.
  std::int32_t families_of(const std::string& topic) const;
  // Null if no store depends on the partitioning of the topic.
  PlacementGuard* guard_of(const std::string& topic) const;
  // Sub-topologies that are lanes: slot first_lanes_slot() + i runs the one of index i.
  const std::vector<std::size_t>& lanes() const { return lanes_; }
  std::size_t first_lanes_slot() const {
    return static_cast<std::size_t>(options_.num_stream_threads);
  }
  std::size_t watcher_slot() const { return first_lanes_slot() + lanes_.size(); }
  // The tasks of all instances, without lanes; 0 while an input topic is missing.
  std::size_t task_count() const;
  // What a report may read at any time, also before open().
  struct Summary {
    std::string process_id = {};
    std::uint64_t rebalances = 0;
    std::vector<std::int32_t> task_counts = {};  // by sub-topology
    std::vector<std::string> warnings = {};      // plan_warnings()
  };
  Summary summary() const;
  // The partitioned stores and stateful lanes.
  std::vector<RecordedState> states() const;

  // Opens the state directory and makes the first assignment. Errors: as App::start().
  Status open();
  Status close();

  // As in Supervisor, like the next three.
  using Directive = Supervisor::Directive;
  Directive directive(std::size_t worker, std::uint64_t adopted);
  void released(std::size_t worker, std::uint64_t generation);
  void running(std::size_t worker, std::uint64_t generation);
  void stopped(std::size_t worker, Status outcome);

  // Looks after topics: input topics that are missing or grew, at most every 100 ms, and the next
  // assignment once all threads let go. Called by each thread between its steps; one at a time does
  // the work.
  void supervise();
  // Call it after a clean stop of all threads.
  void note_last_commits();
  // Something has happened that others may follow: a commit, a rebalance or a growth.
  void note_activity() { active_at_.store(now(), std::memory_order_relaxed); }
  // Whether the instance has been idle for so long that a check of a remote log can be left out.
  bool may_skip_check(MonotonicTime checked_at, Duration pause_max) const;
  // A source said that the topic is not there any more.
  void topic_gone(const std::string& topic);
  // The topic has this id now: if its tasks read another one, that one is gone.
  void check_input(const std::string& topic, const Uuid& id);
  bool is_current(const std::string& topic, const Uuid& id) const;
  // The internal topics must be looked at again.
  void request_rebalance();

  // `slot`: who has committed them; 0 for all tasks.
  void publish_commit(const std::vector<std::pair<TopicPartition, Offset>>& offsets,
                      std::size_t slot = 0);
  KnownCommits& commits() { return commits_; }
  // What tasks and lanes that read a partition have all committed. In a large group, the commits of
  // other instances are read often only for a while after each call.
  std::map<TopicPartition, Offset> committed_offsets();
  bool needs_peer_commits() const;

  // The first error wins; the application is in kError from now on.
  void fail(Error error, std::optional<RecordPlace> record = {});
  AppState state() const;
  Status error() const;
  // As in Supervisor.
  std::optional<RecordPlace> failed_record() const;
  void set_state(AppState state);
  void request_stop(bool abort, MonotonicTime deadline);
  // Whether other instances could restore the state of this one's tasks before it stops.
  bool can_hand_over();
  // After a request to stop, tasks continue for a few seconds after each continue_hand_over() that
  // finds one to hand over.
  bool is_handing_over() const;
  void continue_hand_over();
  bool tasks_stop() const;
  // Every thread has started the tasks of the current generation.
  bool all_running() const;
  // Of the threads' closing commits.
  Status stop_outcome() const;
  // Waits until all threads have stopped; false when `deadline` (of the monotonic clock) passed.
  bool wait_stopped(Duration timeout);
  // For a thread that has nothing to read: waits for news, at most `timeout`.
  void wait_for_news(Duration timeout);

 private:
  Result<std::unique_ptr<StoreLifecycle>> open_store(const StorePool::Id& id);
  Status load_states();
  Status check_times();
  void warn_about_plan(const TopicPlan& topics);
  Status open_guards(const TopicPlan& topics);
  void follow_peers();
  Status rebalance();
  Result<std::vector<TaskSpec>> task_specs(const TopicPlan& topics, const KnownTopics& known);
  void assign(const TopicPlan& topics, const KnownTopics& known, const std::vector<TaskSpec>& all);
  void look_for_growth();
  bool has_outdated_plan();
  TopicPartition lead_of(const TopicPartition& input) const;
  std::vector<std::vector<TaskId>> spread(const std::vector<TaskId>& tasks) const;
  void check_missing_topics();
  void handle_rebalance_failure(Error error);
  // Applies `change`, which returns whether it had an effect, and tells the threads of that.
  bool update(const std::function<bool(Supervisor&)>& change);

  const Topology topology_;
  AppOptions options_;  // constant after open()
  const MemoryBudget::Limit memory_limit_{options_.memory_max_bytes};
  const SerdeEnvironment serdes_{options_.schema_registry, options_.serde_settings};
  SerdeOutages serde_outages_;
  TaskWarnings task_warnings_;
  const std::unique_ptr<KeySamples> key_samples_ = std::make_unique<KeySamples>();
  Backend& backend_;
  Environment environment_;
  Peers peers_{backend_, options_};
  InputGrowth growth_{backend_, environment_.clock};
  OrderBoard order_{topology_.plan(), options_, backend_, growth_};
  std::set<std::string> repartition_topics_;
  std::vector<std::size_t> lanes_;
  KnownCommits::Readers readers_;
  KnownCommits commits_{readers_};
  AssignmentBoard board_;
  std::unique_ptr<StateDirectory> directory_;
  StorePool stores_{[this](const StorePool::Id& id) { return open_store(id); }};
  std::vector<state::KeyValueStore*> global_stores_;
  std::vector<std::unique_ptr<PlacementGuard>> guards_;  // set by open()
  EndOfInput end_of_input_;
  MetricsRegistry registry_;
  TimeMonitor time_monitor_{options_.application_id, environment_.clock, registry_};
  std::deque<SampleBoard> sample_boards_;
  InputEnds input_ends_{environment_.clock, std::chrono::seconds(options_.manual_stepping ? 0 : 1)};

  std::atomic<MonotonicTime> active_at_{now()};
  std::atomic<MonotonicTime> needs_commits_until_{};

  // Only of the thread that supervises.
  MonotonicTime growth_checked_at_{};
  std::unique_ptr<InternalTopicManager> topics_;
  bool are_times_checked_ = false;
  MonotonicTime next_families_record_{};
  RetentionWarnings retention_{topology_.plan(), backend_.admin(), environment_.clock};

  mutable Mutex mutex_;
  CondVar changed_;
  Supervisor supervisor_ WEIR_GUARDED_BY(mutex_);
  Summary summary_ WEIR_GUARDED_BY(mutex_);
  std::vector<RecordedState> states_ WEIR_GUARDED_BY(mutex_);
  AheadLimits ahead_limits_ WEIR_GUARDED_BY(mutex_);
  NodeFactories factories_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
