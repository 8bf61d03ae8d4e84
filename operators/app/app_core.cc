#include "operators/app/app_core.h"

#include "operators/app/assignor.h"
#include "operators/app/input_overlap.h"
#include "operators/app/internal_topic_manager.h"
#include "operators/commit/dead_letter_topic.h"
#include "operators/commit/expired_offsets.h"
#include "operators/commit/guarantee.h"
#include "operators/instances/idle_pause.h"
#include "operators/plan/ordered_stages.h"
#include "operators/plan/plan_warnings.h"
#include "operators/plan/table_updates.h"
#include "operators/upgrade/input_repartition.h"

#include <weir/operators/internal/failed_rows.h>
#include <weir/operators/internal/optimize.h>
#include <weir/operators/internal/run_observer.h>
#include <weir/runtime/assert.h>
#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <iterator>
#include <ranges>
#include <utility>

namespace weir::internal {

namespace {

constexpr Duration kHandOverRenewal = std::chrono::seconds(5);
constexpr Duration kPeerCommitsKept = std::chrono::minutes(1);
// No cache answers for a remote topic that grows in order. A growth takes longer than this.
constexpr Duration kOrderedGrowthCheckInterval = std::chrono::milliseconds(500);

// `inputs`: the families of the task's source topics.
TaskSpec task_spec(TaskId id, const std::map<std::string, std::int32_t>& inputs) {
  TaskSpec spec{id, {}};
  std::int32_t most = 0;
  for (const auto& [name, partitions] : inputs) {
    if (id.partition.value() < partitions) {
      spec.inputs.push_back({name, id.partition});
    }
    if (partitions > most) {
      most = partitions;
      spec.lead = {name, id.partition};
    }
  }
  return spec;
}

AppOptions with_bounded_waits(AppOptions options) {
  for (std::int64_t* wait_ms : {&options.task_timeout_ms, &options.checkpoint_interval_ms}) {
    *wait_ms = std::min<std::int64_t>(*wait_ms, kLongestAppWait.count());
  }
  return options;
}

AppOptions with_noted_error_policy(AppOptions options) {
  if (options.deserialization_exception_handler != "fail" || !options.dead_letter_topic.empty()) {
    options.serde_settings.emplace(kHasErrorPolicy, "true");
  }
  return options;
}

}  // namespace

AppCore::AppCore(Topology topology, AppOptions options, Backend& backend, Environment environment)
    : topology_(
          optimize(with_ordered_stages(
                       repartition_inputs(std::move(topology), options.accepted_changes), options),
                   options)
              .topology),
      options_(with_noted_error_policy(with_bounded_waits(std::move(options)))),
      backend_(backend),
      environment_(std::move(environment)),
      // start() refuses a number of threads outside these bounds.
      sample_boards_(static_cast<std::size_t>(
          std::clamp<std::int64_t>(options_.num_stream_threads, 1, kStreamThreadsMax))) {
  for (const RepartitionTopic& topic : topology_.plan().repartition_topics) {
    repartition_topics_.insert(internal_topic_name(options_.application_id, topic.name));
  }
  for (std::size_t i = 0; i < plan().sub_topologies.size(); ++i) {
    const SubTopology& sub_topology = plan().sub_topologies[i];
    if (sub_topology.lanes.has_value()) {
      lanes_.push_back(i);
    }
    for (const std::string& topic : sub_topology.source_topics) {
      readers_[topic_on_log(plan(), options_.application_id, topic)].insert(
          sub_topology.lanes.has_value() ? first_lanes_slot() + lanes_.size() - 1 : 0);
    }
  }
}

std::string AppCore::letter_topic() const {
  return environment_.keeps_state ? task_letter_topic(options_) : options_.dead_letter_topic;
}

Status AppCore::create_letter_topic() {
  std::vector<std::string> inputs;
  for (const std::string& topic : std::views::keys(readers_)) {
    if (is_input(topic)) {
      inputs.push_back(topic);
    }
  }
  return create_task_letter_topic(backend_.admin(), options_, inputs);
}

AppCore::~AppCore() = default;

Status AppCore::open() {
  WEIR_TRY(topology_.status());
  WEIR_TRY(refuse_updates_as_events(plan()));
  WEIR_TRY(check_internal_topic_names(plan(), options_));
  WEIR_TRY_ASSIGN(directory_, StateDirectory::open(environment_.files, options_));
  adapt_to_log(options_, backend_);
  WEIR_TRY(peers_.open(directory_->process_id(), order_.is_wanted() ? RepartitionOrder::kEventTime
                                                                    : RepartitionOrder::kArrival));
  order_.warn_unordered();
  topics_ =
      std::make_unique<InternalTopicManager>(plan(), options_, backend_, *directory_, environment_);
  for (PlacementScope& scope : placement_scopes(plan(), options_)) {
    guards_.push_back(std::make_unique<PlacementGuard>(backend_, std::move(scope)));
  }
  {
    const MutexLock lock(mutex_);
    supervisor_.open(first_lanes_slot(), lanes_.size(), options_.manual_stepping);
    summary_.process_id = peers_.process_id();
  }
  board_.with(
      [this](AssignmentBoard::State& state) { state.claims = TaskClaims(first_lanes_slot()); });
  return rebalance();
}

Status AppCore::close() {
  time_monitor_.close();
  retention_.check(time_monitor_.take_oldest_times());
  topics_.reset();
  guards_.clear();
  stores_.clear();
  if (directory_ == nullptr) {
    return {};
  }
  Status closed = directory_->close();
  directory_.reset();
  return closed;
}

Result<std::unique_ptr<StoreLifecycle>> AppCore::open_store(const StorePool::Id& id) {
  const auto& [name, partition] = id;
  StoreLifecycle::Options store{
      .store = {.name = name,
                .mode = store_mode_of(options_),
                .hot_bytes_max = static_cast<std::size_t>(options_.store_hot_max_bytes),
                .schema = plan().store(name).schema,
                .key_layout = plan().store(name).layout.key},
      .changelog = {internal_topic_name(options_.application_id, changelog_name(name)), partition},
      .database = directory_->database(),
      .executor = &environment_.executor};
  if (environment_.keeps_state) {
    store.checkpoint_interval = std::chrono::milliseconds(options_.checkpoint_interval_ms);
    store.checkpoint_bytes = static_cast<std::uint64_t>(options_.checkpoint_changelog_bytes);
  }
  return StoreLifecycle::open(std::move(store), environment_.clock);
}

std::size_t AppCore::task_count() const {
  const MutexLock lock(mutex_);
  return supervisor_.inputs().missing.empty() ? supervisor_.tasks().size() : 0;
}

AppCore::Summary AppCore::summary() const {
  const MutexLock lock(mutex_);
  Summary summary = summary_;
  summary.rebalances = supervisor_.rebalances();
  return summary;
}

std::vector<RecordedState> AppCore::states() const {
  const MutexLock lock(mutex_);
  return states_;
}

// ---- threads ---------------------------------------------------------------------------------

bool AppCore::update(const std::function<bool(Supervisor&)>& change) {
  AppState before = AppState::kCreated;
  AppState after = AppState::kCreated;
  {
    const MutexLock lock(mutex_);
    before = supervisor_.state();
    if (!change(supervisor_)) {
      return false;
    }
    after = supervisor_.state();
    note_activity();
    changed_.notify_all();
  }
  if (after != before) {
    WEIR_DEBUG("application state changed application={} state={}", options_.application_id,
               app_state_name(after));
  }
  return true;
}

AppCore::Directive AppCore::directive(std::size_t worker, std::uint64_t adopted) {
  const MutexLock lock(mutex_);
  return supervisor_.directive(worker, adopted, now());
}

void AppCore::released(std::size_t worker, std::uint64_t generation) {
  const MutexLock lock(mutex_);
  supervisor_.released(worker, generation);
}

void AppCore::running(std::size_t worker, std::uint64_t generation) {
  update([&](Supervisor& supervisor) { return supervisor.running(worker, generation); });
}

void AppCore::stopped(std::size_t worker, Status outcome) {
  const MutexLock lock(mutex_);
  supervisor_.stopped(worker, std::move(outcome));
  changed_.notify_all();
}

void AppCore::publish_commit(const std::vector<std::pair<TopicPartition, Offset>>& offsets,
                             std::size_t slot) {
  commits_.publish(offsets, slot);
  if (!offsets.empty()) {
    note_activity();
  }
}

std::map<TopicPartition, Offset> AppCore::committed_offsets() {
  if (!needs_peer_commits()) {
    note_activity();
  }
  needs_commits_until_ = now() + kPeerCommitsKept;
  return commits_.all();
}

bool AppCore::needs_peer_commits() const {
  return now() < needs_commits_until_.load() || end_of_input_.is_draining();
}

Result<GroupView> AppCore::describe_tasks(const std::string& group) {
  const bool is_of_tasks = group == options_.application_id;
  if (is_of_tasks && peers_.has_rivals()) {
    if (const auto outlook = board_.outlook()) {
      return outlook->view;
    }
  }
  WEIR_TRY_ASSIGN(GroupView view, peers_.describe(group));
  if (is_of_tasks && peers_.has_rivals()) {
    view.claimants.emplace();  // none is known yet
  }
  return view;
}

void AppCore::fail(Error error, std::optional<RecordPlace> record) {
  if (record.has_value() && plan().observer != nullptr) {
    plan().observer->blamed(*record, error);
  }
  const std::string text = plain_error_text(error);
  if (update([&](Supervisor& supervisor) {
        return supervisor.fail(std::move(error), std::move(record));
      })) {
    WEIR_ERROR("application stopped with an error application={} error=\"{}\"",
               options_.application_id, text);
  }
}

AppState AppCore::state() const {
  const MutexLock lock(mutex_);
  return supervisor_.state();
}

Status AppCore::error() const {
  const MutexLock lock(mutex_);
  return supervisor_.error();
}

std::optional<RecordPlace> AppCore::failed_record() const {
  const MutexLock lock(mutex_);
  return supervisor_.failed_record();
}

void AppCore::set_state(AppState state) {
  const MutexLock lock(mutex_);
  supervisor_.set_state(state);
  changed_.notify_all();
}

void AppCore::request_stop(bool abort, MonotonicTime deadline) {
  continue_hand_over();
  const MutexLock lock(mutex_);
  supervisor_.request_stop(abort, deadline, now());
  changed_.notify_all();
}

// The tasks of a static member wait for its return. Leaving the group causes a rebalance, during
// which an unclaimed task could not start.
bool AppCore::can_hand_over() {
  return options_.group_instance_id.empty() && board_.with([](const AssignmentBoard::State& state) {
    return state.outlook != nullptr && state.outlook->has_successors &&
           (state.claims.claims_state() || state.outlook->has_unclaimed);
  });
}

bool AppCore::is_handing_over() const {
  const MutexLock lock(mutex_);
  return supervisor_.is_handing_over(now());
}

void AppCore::continue_hand_over() {
  const Duration time = can_hand_over() ? kHandOverRenewal : Duration::zero();
  const MutexLock lock(mutex_);
  supervisor_.hand_over_until(now() + time, now());
}

bool AppCore::tasks_stop() const {
  const MutexLock lock(mutex_);
  return supervisor_.state() == AppState::kError || supervisor_.tasks_stop(now());
}

bool AppCore::all_running() const {
  const MutexLock lock(mutex_);
  return supervisor_.all_running();
}

Status AppCore::stop_outcome() const {
  const MutexLock lock(mutex_);
  return supervisor_.stop_outcome();
}

bool AppCore::wait_stopped(Duration timeout) {
  const MonotonicTime deadline = now() + timeout;
  const MutexLock lock(mutex_);
  while (!supervisor_.all_stopped()) {
    const Duration left = deadline - now();
    if (left <= Duration(0)) {
      return false;
    }
    changed_.wait_for(mutex_, left);
  }
  return true;
}

void AppCore::wait_for_news(Duration timeout) {
  const MutexLock lock(mutex_);
  if (!supervisor_.tasks_stop(now()) && supervisor_.state() != AppState::kError &&
      timeout > Duration(0)) {
    changed_.wait_for(mutex_, timeout);
  }
}

// ---- topics ----------------------------------------------------------------------------------

void AppCore::topic_gone(const std::string& topic) {
  // Offsets of the topic that is gone say nothing about one that is made later.
  commits_.forget([&](const std::string& name) { return name == topic; });
  if (update([&](Supervisor& supervisor) { return supervisor.topic_gone(topic); })) {
    WEIR_WARN(
        "input topic was deleted application={} topic={}: its state is kept, and it is read "
        "from 0 when it is recreated",
        options_.application_id, topic);
  }
}

bool AppCore::is_current(const std::string& topic, const Uuid& id) const {
  const MutexLock lock(mutex_);
  const std::map<std::string, Uuid>& ids = supervisor_.inputs().known;
  const auto known = ids.find(topic);
  return known == ids.end() || known->second.is_zero() || known->second == id;
}

void AppCore::check_input(const std::string& topic, const Uuid& id) {
  if (!is_current(topic, id)) {
    topic_gone(topic);
  }
}

void AppCore::request_rebalance() {
  update(&Supervisor::request_rebalance);
}

void AppCore::supervise() {
  if (peers_.is_outdated()) {
    request_rebalance();
  }
  const Supervisor::Duty duty = [this] {
    const MutexLock lock(mutex_);
    return supervisor_.begin_duty(now());
  }();
  if (duty == Supervisor::Duty::kNone) {
    return;
  }
  if (duty == Supervisor::Duty::kAssign) {
    if (Status done = rebalance(); !done.ok()) {
      handle_rebalance_failure(std::move(done).error());
    }
  } else if (has_outdated_plan()) {
    request_rebalance();
  } else {
    check_missing_topics();
    follow_peers();
    topics_->follow_commits(commits_.all(), GapCheck::Urgency::kRoutine);
    time_monitor_.warn([this] { return describe_tasks(options_.application_id); },
                       [this](const TopicPartition& input) { return lead_of(input); });
    retention_.check(time_monitor_.take_oldest_times());
  }
  const MutexLock lock(mutex_);
  supervisor_.end_duty();
}

void AppCore::note_last_commits() {
  if (topics_ != nullptr) {
    topics_->follow_commits(commits_.all(), GapCheck::Urgency::kFinal);
  }
}

bool AppCore::may_skip_check(MonotonicTime checked_at, Duration pause_max) const {
  return backend_.is_shared() && !options_.manual_stepping && state() == AppState::kRunning &&
         !end_of_input_.is_draining() &&
         now() <
             after_idle_pause(active_at_.load(std::memory_order_relaxed), checked_at, pause_max);
}

// Tasks that use time do not rely on this: they ask before they process a record, unless their time
// advances without one.
void AppCore::look_for_growth() {
  bool grows_in_order = false;
  bool is_urgent = !backend_.is_shared() || options_.manual_stepping ||
                   options_.idle_advance_ms > 0 || end_of_input_.is_draining();
  for (const auto& [name, slots] : readers_) {
    if (const std::optional<InputGrowth::Topic> topic = growth_.find(name)) {
      grows_in_order = grows_in_order || topic->grows_in_order;
      is_urgent = is_urgent || topic->expected_from != INT32_MAX;
    }
  }
  if (!is_urgent && ((grows_in_order && now() < growth_checked_at_ + kOrderedGrowthCheckInterval) ||
                     may_skip_check(growth_checked_at_, kIdleGrowthPauseMax))) {
    return;
  }
  growth_checked_at_ = now();
  const std::uint64_t version = growth_.version();
  growth_.refresh_all().ignore("the log is asked again after the interval");
  if (growth_.version() != version) {
    note_activity();
  }
}

bool AppCore::has_outdated_plan() {
  look_for_growth();
  if (growth_.needs_plan()) {
    return true;
  }
  if (!growth_.has_grown() || now() < next_families_record_) {
    return false;
  }
  const Result<bool> is_recorded = topics_->record_families();
  if (!is_recorded.ok()) {
    next_families_record_ = now() + std::chrono::seconds(10);
    WEIR_WARN("cannot record that an input has grown; retrying application={} error=\"{}\"",
              options_.application_id, is_recorded.error().to_string());
  }
  return is_recorded.ok() && !*is_recorded;
}

std::int32_t AppCore::families_of(const std::string& topic) const {
  const std::optional<InputGrowth::Topic> found = growth_.find(topic);
  return found.has_value() ? found->families : 0;
}

TopicPartition AppCore::lead_of(const TopicPartition& input) const {
  TopicPartition first = input;
  if (const std::int32_t families = families_of(input.topic); families > 0) {
    first.partition = PartitionId(input.partition.value() % families);
  }
  const MutexLock lock(mutex_);
  for (const TaskSpec& task : supervisor_.tasks()) {
    if (std::ranges::count(task.inputs, first) > 0) {
      return task.lead;
    }
  }
  return first;
}

// A log that does not answer is asked again, for task.timeout.ms.
void AppCore::handle_rebalance_failure(Error error) {
  const Errc code = error.code();
  bool is_final = code == Errc::kInvalidConfig || code == Errc::kUnknownTopic ||
                  code == Errc::kInvalidTopic || code == Errc::kReadOnly ||
                  code == Errc::kInvalidArgument || code == Errc::kUnsupported ||
                  code == Errc::kOffsetOutOfRange;
  {
    const MutexLock lock(mutex_);
    const std::chrono::milliseconds timeout(options_.task_timeout_ms);
    is_final = supervisor_.assignment_failed(now(), timeout) || is_final;
  }
  if (is_final) {
    fail(std::move(error));
    return;
  }
  WEIR_WARN("task assignment failed; retrying application={} error=\"{}\"", options_.application_id,
            error.to_string());
}

void AppCore::check_missing_topics() {
  Supervisor::Inputs inputs;
  {
    const MutexLock lock(mutex_);
    if (supervisor_.inputs().missing.empty()) {
      return;
    }
    inputs = supervisor_.inputs();
  }
  const auto& [known, missing] = inputs;
  for (const std::string& topic : missing) {
    const Result<TopicDescription> found = backend_.admin().describe_topic(topic);
    if (!found.ok()) {
      continue;  // not there, or the log does not answer: asked again after the interval
    }
    const auto before = known.find(topic);
    if (before == known.end() || found->id.is_zero() || found->id != before->second) {
      request_rebalance();
      return;
    }
  }
}

// By slot. Any thread may receive any task from the group; lanes have their own.
std::vector<std::vector<TaskId>> AppCore::spread(const std::vector<TaskId>& tasks) const {
  std::vector<TaskId> of_threads;
  std::vector<std::vector<TaskId>> of_lanes(lanes_.size());
  for (const TaskId& id : tasks) {
    const auto lanes = std::ranges::find(lanes_, id.sub_topology);
    (lanes == lanes_.end() ? of_threads
                           : of_lanes[static_cast<std::size_t>(lanes - lanes_.begin())])
        .push_back(id);
  }
  std::vector<std::vector<TaskId>> by_slot = peers_.has_groups()
                                                 ? std::vector(first_lanes_slot(), of_threads)
                                                 : assign_tasks(of_threads, first_lanes_slot());
  std::ranges::move(of_lanes, std::back_inserter(by_slot));
  by_slot.push_back(std::move(of_threads));
  return by_slot;
}

Result<std::vector<TaskSpec>> AppCore::task_specs(const TopicPlan& topics,
                                                  const KnownTopics& known) {
  // Kafka gives a static member its previous assignment, whatever it subscribes to.
  GroupView statics;
  if (!options_.group_instance_id.empty() && peers_.has_groups() && growth_.has_grown()) {
    WEIR_TRY_ASSIGN(statics, peers_.describe(options_.application_id));
  }
  const auto is_assigned = [&](const std::string& topic) {
    return std::ranges::any_of(statics.owners,
                               [&](const auto& owner) { return owner.first.topic == topic; });
  };
  std::vector<TaskSpec> all;
  for (const TaskId& id : topics.task_ids()) {
    TaskSpec& spec = all.emplace_back(task_spec(id, topics.inputs[id.sub_topology]));
    spec.has_state = !plan().sub_topologies[id.sub_topology].stores.empty();
    const auto lead = known.find(spec.lead.topic);
    const std::string name = tasks_topic_name(options_.application_id, spec.lead.topic);
    if (lead == known.end() || lead->second.tasks() == lead->second.partitions ||
        !peers_.has_groups() || std::ranges::count(lanes_, id.sub_topology) > 0 ||
        !is_legal_name(name) || (is_assigned(spec.lead.topic) && !is_assigned(name))) {
      continue;
    }
    if (id.partition == PartitionId(0)) {
      WEIR_TRY(topics_->create_tasks_topic(name, lead->second.families));
    }
    spec.lead.topic = name;
  }
  return all;
}

void AppCore::assign(const TopicPlan& topics, const KnownTopics& known,
                     const std::vector<TaskSpec>& all) {
  std::vector<std::vector<TaskSpec>> by_slot;
  for (const std::vector<TaskId>& ids : spread(topics.task_ids())) {
    std::vector<TaskSpec>& specs = by_slot.emplace_back();
    for (const TaskId& id : ids) {
      specs.push_back(*std::ranges::lower_bound(all, id, {}, &TaskSpec::id));
    }
  }
  order_.set_tasks(all);
  board_.change([&](AssignmentBoard::State& state) {
    state.claims.set_tasks(by_slot.back());
    state.frontiers.clear();
    state.outlook.reset();
  });
  // A repartition topic may have been recreated; old offsets would purge its unread records.
  commits_.forget([this](const std::string& topic) { return is_repartition(topic); });
  Supervisor::Inputs inputs{
      .known = {}, .missing = {topics.missing_inputs.begin(), topics.missing_inputs.end()}};
  for (const auto& [name, topic] : known) {
    inputs.known.emplace(name, topic.id);
  }
  std::set<std::string> newly_missing = inputs.missing;
  std::uint64_t generation = 0;
  {
    const MutexLock lock(mutex_);
    for (const std::string& topic : supervisor_.inputs().missing) {
      newly_missing.erase(topic);
    }
    summary_.task_counts.assign(plan().sub_topologies.size(), 0);
    for (const TaskSpec& spec : all) {
      ++summary_.task_counts[spec.id.sub_topology];
    }
    supervisor_.assign(std::move(by_slot), std::move(inputs));
    generation = supervisor_.generation();
    changed_.notify_all();
  }
  for (const std::string& topic : newly_missing) {
    WEIR_WARN("input topic does not exist; waiting until it is created application={} topic={}",
              options_.application_id, topic);
  }
  WEIR_DEBUG("tasks assigned application={} generation={} tasks={} threads={} missing_topics={}",
             options_.application_id, generation, topics.task_ids().size(),
             options_.num_stream_threads, topics.missing_inputs.size());
}

Status AppCore::load_states() {
  WEIR_TRY_ASSIGN(const std::optional<RecordedPlan> recorded, directory_->read_plan());
  std::vector<RecordedState> states = states_of(recorded.value_or(RecordedPlan()));
  for (const RecordedState& state : states) {
    WEIR_TRY(check_offsets_exist(backend_, state.group, {state.changelog}));
  }
  const MutexLock lock(mutex_);
  states_ = std::move(states);
  return {};
}

std::optional<std::int64_t> AppCore::ahead_max_ms(std::size_t sub_topology) const {
  const MutexLock lock(mutex_);
  return ahead_limits_[sub_topology];
}

NodeFactories AppCore::recorded_factories() const {
  const MutexLock lock(mutex_);
  return factories_;
}

Status AppCore::check_times() {
  AheadLimits limits = read_ahead_limits(plan(), options_, backend_.admin());
  if (!std::exchange(are_times_checked_, true)) {
    WEIR_TRY(check_committed_times(plan(), options_, limits, backend_, environment_.clock.now()));
    for (const std::string& warning : find_disjoint_inputs(plan(), options_, serdes_, backend_)) {
      WEIR_WARN("{} application={}", warning, options_.application_id);
    }
  }
  const MutexLock lock(mutex_);
  ahead_limits_ = std::move(limits);
  return {};
}

void AppCore::warn_about_plan(const TopicPlan& topics) {
  const std::vector<std::string> warnings = plan_warnings(
      plan(), options_.repartition_order == "arrival" ? OrderPlan() : order_.plan(), topics.tasks);
  std::vector<std::string> logged;
  {
    const MutexLock lock(mutex_);
    logged = std::exchange(summary_.warnings, warnings);
  }
  for (const std::string& warning : warnings) {
    if (std::ranges::count(logged, warning) == 0) {
      WEIR_WARN("{} application={}", warning, options_.application_id);
    }
  }
}

PlacementGuard* AppCore::guard_of(const std::string& topic) const {
  const auto found = std::ranges::find_if(guards_, [&](const auto& guard) {
    return std::ranges::count(guard->scope().topics, topic) > 0;
  });
  return found == guards_.end() ? nullptr : found->get();
}

Status AppCore::open_guards(const TopicPlan& topics) {
  for (const std::unique_ptr<PlacementGuard>& guard : guards_) {
    std::int32_t partitions = 0;  // while the sub-topology waits for an input
    for (const std::map<std::string, std::int32_t>& inputs : topics.inputs) {
      if (const auto found = inputs.find(guard->scope().topics.front()); found != inputs.end()) {
        partitions = found->second;
      }
    }
    WEIR_TRY(guard->open(partitions));
  }
  return {};
}

void AppCore::follow_peers() {
  if (!peers_.has_groups()) {
    return;
  }
  for (const std::unique_ptr<PlacementGuard>& guard : guards_) {
    if (Status followed = guard->follow_peers(); !followed.ok()) {
      fail(std::move(followed).error());
    }
  }
}

Status AppCore::rebalance() {
  WEIR_TRY(stores_.retire_all());
  WEIR_TRY_ASSIGN(const RepartitionOrder order, peers_.agree());
  WEIR_TRY_ASSIGN(const InternalTopicManager::Prepared prepared, topics_->prepare(order));
  {
    const MutexLock lock(mutex_);
    factories_ = prepared.factories;
  }
  WEIR_TRY(load_states());
  WEIR_TRY(open_guards(prepared.topics));
  WEIR_TRY(check_times());
  warn_about_plan(prepared.topics);
  WEIR_TRY(growth_.reset(prepared.known));
  WEIR_TRY_ASSIGN(const std::vector<TaskSpec> tasks, task_specs(prepared.topics, prepared.known));
  assign(prepared.topics, prepared.known, tasks);
  return {};
}

}  // namespace weir::internal
