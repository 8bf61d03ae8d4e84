#include "tests/event_time/graphs/service.h"

#include <weir/operators/app_snapshot.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <iterator>
#include <numeric>
#include <span>
#include <utility>

namespace weir::test::graphs {
namespace {

bool has_all_tasks(const AppSnapshot& app) {
  return std::ssize(app.tasks) == std::reduce(app.task_counts.begin(), app.task_counts.end());
}

}  // namespace

Service::Service(const Graph& graph, const Run& run, Topology topology)
    : graph_(graph),
      run_(run),
      style_(run.style),
      topology_(std::move(topology)),
      rng_(run.seed),
      optional_rng_(~run.seed),
      deployment_(deployment_options(), [this] { return topology_; }),
      topics_(graph, deployment_.log()),
      inputs_(graph, run_, topics_, deployment_.log()) {
  // At-least-once output repeats records after a crash or a rebalance.
  const bool needs_transactions =
      run.repeats == Repeats::kRefused &&
      (run.has_crashes || run.instances > 1 || run.has_visitors || rng_.chance(1, 2));
  settings_ = {{"application.id", kApplicationId},
               {"processing.guarantee", needs_transactions ? "exactly_once_v2" : "at_least_once"},
               {"num.stream.threads", std::to_string(run.threads)},
               {"poll.ms", "10"},
               {"commit.interval.ms", std::to_string(rng_.between(1, 200))}};
  if (rng_.chance(1, 2)) {
    settings_["buffered.records.per.partition"] = std::to_string(rng_.between(1, 50));
  }
  if (rng_.chance(1, 12)) {  // stores evict, and releases take several commits
    settings_["weir.memory.max.bytes"] = std::to_string(4096U << rng_.below(3));
  }
  if (rng_.chance(1, 6)) {
    settings_["statestore.cache.max.bytes"] = "0";
  }
  for (const auto& [name, value] : run.settings) {
    settings_[name] = value;
  }
  std::erase_if(settings_, [](const auto& setting) { return setting.second.empty(); });
  history_ = fmt::format("{} interrupted={} shared={} sessions={}", settings_, run.is_interrupted,
                         run.is_shared, run.has_sessions);
}

event_time::Deployment::Options Service::deployment_options() {
  event_time::Deployment::Options options{
      .seed = run_.seed,
      .has_threads = run_.has_threads || run_.mode == Mode::kReplay,
      .is_uneven = true,
      .is_interrupted = run_.is_interrupted,
      .is_shared = run_.is_shared,
      .passes = run_.passes,
      // After the instances, which can thus see a growth end too early.
      .each_step = [this] { return inputs_.release(); }};
  if (run_.has_sessions) {
    options.open_sessions = std::bind_front(&Service::open_sessions, this);
  }
  return options;
}

void Service::note(const std::string& event, const std::string& detail) {
  events_.insert(event);
  history_ += fmt::format("\n  at input {}: {} {}", stored_, event, detail);
  WEIR_INFO("event of the run: {} {} input={}", event, detail, stored_);
}

bool Service::is_exactly_once() const {
  return settings_.at("processing.guarantee") == "exactly_once_v2";
}

Status Service::store_only() {
  WEIR_TRY(create_topics());
  return store_rest();
}

Status Service::run() {
  WEIR_TRY(run_.has_live_input ? create_topics() : store_only());
  WEIR_TRY(start_instances());
  WEIR_TRY(run_live());
  for (std::int64_t left = rng_.between(1, 2); left > 0; --left) {
    WEIR_TRY(deployment_.step(rng_.between(2, 25)));
    WEIR_TRY(disturb());
  }
  WEIR_TRY(maybe_upgrade());
  WEIR_TRY(finish());
  return check_sessions();
}

Result<Results> Service::results() {
  WEIR_TRY_ASSIGN(Results results, topics_.results(style_));
  results.dropped = dropped_;
  return results;
}

Status Service::create_topics() {
  WEIR_TRY(topics_.create(run_.partitions, style_));
  WEIR_TRY(run_.has_sessions ? Topics(log()).create(kSessionResults, 1) : Status());
  return topics_.create_side_topics();
}

// Without real threads, no instance runs in between, so the records become visible together.
Status Service::store_some() {
  WEIR_TRY(maybe_grow());
  const std::size_t total = graph_.inputs.size();
  const std::size_t count = 1 + rng_.below(1 + (total / (run_.is_restless ? 8 : 4)));
  const std::size_t begin = std::exchange(stored_, std::min(total, stored_ + count));
  return run_.has_threads ? topics_.store(begin, stored_, GraphTopics::Storing::kOneByOne)
                          : inputs_.store_until(stored_);
}

// Requires: no instance.
Status Service::store_rest() {
  const std::size_t total = graph_.inputs.size();
  if (run_.growth == Growth::kNone) {
    return topics_.store(std::exchange(stored_, total), total);
  }
  while (stored_ < total) {
    WEIR_TRY(store_some());
    WEIR_TRY(deployment_.step(inputs_.is_settled() ? 0 : optional_rng_.between(0, 20)));
  }
  return {};
}

Status Service::run_live() {
  const std::size_t total = graph_.inputs.size();
  while (stored_ < (run_.has_outage ? total / 4 : total)) {
    WEIR_TRY(store_some());
    WEIR_TRY(deployment_.step(rng_.between(0, 10)));
    WEIR_TRY(rng_.chance(1, run_.is_restless ? 4 : 6) ? disturb() : Status());
    WEIR_TRY(optional_rng_.chance(1, run_.changes_program ? 3 : 6) ? maybe_upgrade() : Status());
  }
  if (!run_.has_outage) {
    return {};
  }
  note("outage");
  WEIR_TRY(end_instances(0));
  WEIR_TRY(store_rest());
  return start_instances();
}

Status Service::finish() {
  WEIR_TRY(await_growth());
  WEIR_TRY(rng_.chance(1, 2) ? deployment_.drain() : Status());
  WEIR_TRY(end_instances(1));
  const std::string last = deployment_.instances().begin()->first;
  if (!has_all_tasks(deployment_.instances().at(last).app->snapshot())) {
    note("finish during a rebalance", last);
  }
  WEIR_TRY(deployment_.finish_input());
  WEIR_TRY(await_sessions());
  WEIR_TRY(check_task_count());
  count_drops(last);
  WEIR_TRY(deployment_.stop(last));
  return deployment_.await_departures();
}

Status Service::start(const std::string& instance, Fate fate) {
  if (run_.is_restless) {
    settings_["num.stream.threads"] = std::to_string(optional_rng_.between(1, 3));
  }
  note(fate == Fate::kDies ? "die while starting" : "start",
       fmt::format("{} with {} thread(s)", instance, settings_.at("num.stream.threads")));
  WEIR_TRY(inputs_.release());  // the producers of a directory do not outlive its application
  return deployment_.start(instance, settings_, fate);
}

// Only the first one accepts changes.
Status Service::start_instances() {
  for (int index = 0; index < run_.instances; ++index) {
    WEIR_TRY(start(std::string(1, static_cast<char>('a' + index))));
    settings_.erase("weir.upgrade.accept");
  }
  return {};
}

Status Service::disturb() {
  if (run_.has_visitors && rng_.chance(1, 2)) {
    WEIR_TRY(start("visitor"));
    WEIR_TRY(deployment_.step(rng_.between(5, 120)));
    return end("visitor");
  }
  if (!run_.has_crashes) {
    return {};
  }
  const auto& instances = deployment_.instances();
  const std::string name =
      std::next(instances.begin(), rng_.between(0, std::ssize(instances) - 1))->first;
  // Under at-least-once, the output of a paused instance may follow that of its successor.
  if (run_.is_interrupted && run_.is_restless && is_exactly_once() && optional_rng_.chance(1, 4)) {
    note("hang", name);
    return deployment_.interrupt(name, Fate::kHangs);
  }
  return restart(name);
}

// The instance ends and returns, or is replaced by one without local state.
Status Service::restart(const std::string& instance) {
  if (run_.is_interrupted && (!run_.is_restless || optional_rng_.chance(1, 2))) {
    note("die", instance);
    count_drops(instance);
    WEIR_TRY(deployment_.interrupt(instance, Fate::kDies));
  } else {
    WEIR_TRY(end(instance));
  }
  WEIR_TRY(deployment_.step(rng_.between(0, 10)));
  return start(rng_.chance(1, 4) ? instance + "x" : instance);
}

Status Service::end(const std::string& instance) {
  count_drops(instance);
  if (!run_.has_crashes || rng_.chance(1, 4)) {
    const bool dies = run_.is_interrupted && run_.is_restless && optional_rng_.chance(1, 2);
    note(dies ? "die while stopping" : "stop", instance);
    return deployment_.stop(instance, dies ? Fate::kDies : Fate::kLives);
  }
  note("crash", instance);
  deployment_.crash(instance);
  return {};
}

Status Service::end_instances(std::size_t remaining) {
  const auto& instances = deployment_.instances();
  while (instances.size() > remaining) {
    const std::int64_t last = std::ssize(instances) - 1;
    const std::int64_t place = run_.is_restless ? optional_rng_.between(0, last) : last;
    WEIR_TRY(end(std::string(std::next(instances.begin(), place)->first)));
  }
  return {};
}

void Service::count_drops(const std::string& instance) {
  for (const MetricSample& sample : deployment_.instances().at(instance).app->metrics().read()) {
    if (sample.name == "weir_operator_dropped_records_total") {
      dropped_ += static_cast<std::uint64_t>(sample.value);
    }
  }
}

Status Service::maybe_grow() {
  if (run_.growth == Growth::kNone || !optional_rng_.chance(1, 4)) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::string growth, inputs_.grow());
  if (!growth.empty()) {
    note(run_.growth == Growth::kOrdered ? "grow" : "add partitions", growth);
    has_unsplit_growth_ = true;
  }
  // Records that are held back would be late after lanes that read the topic (docs/tasks/growth.md).
  const auto reads_topic = [this](const Node& node) {
    return node.op == Op::kLanes && graph_.nodes[node.inputs.front()].is_source();
  };
  return graph_.has_record_times && std::ranges::any_of(graph_.nodes, reads_topic) ? await_growth()
                                                                                   : Status();
}

Status Service::await_growth() {
  return deployment_.step_until("the growth to end", [this] { return inputs_.is_settled(); });
}

Status Service::check_task_count() {
  const std::int32_t tasks =
      deployment_.instances().begin()->second.app->snapshot().task_counts.front();
  if (tasks == run_.partitions) {
    return {};
  }
  note("more tasks", std::to_string(tasks));
  return events_.contains("split")
             ? Status()
             : Error(Errc::kInvalidConfig, "the number of tasks has changed without a split");
}

Status Service::maybe_upgrade() {
  if (run_.splits && std::exchange(has_unsplit_growth_, false)) {
    note("split");
    WEIR_TRY(catch_up());
    WEIR_TRY(redeploy(inputs_.splits()));
  }
  return run_.changes_program ? change_program() : Status();
}

// The changes that docs/tasks/change.md allows, with the conditions that it names.
Status Service::change_program() {
  const bool is_wanted = optional_rng_.chance(1, 2);
  if (is_wanted && std::exchange(style_.omits_pre_aggregation, false)) {
    note("add pre-aggregation");
    return redeploy({});
  }
  if (is_wanted && std::ranges::any_of(graph_.nodes, can_change_type) &&
      !std::exchange(style_.has_new_types, true)) {
    note("change types");
    return redeploy({});
  }
  const std::uint64_t choice = optional_rng_.below(3);
  if (choice == 0 && !renames(graph_).empty() && !std::exchange(style_.has_new_names, true)) {
    note("rename");
    WEIR_TRY(catch_up());
    return redeploy(renames(graph_));
  }
  if (std::exchange(style_.has_extra_store, false)) {
    note("remove a store");
    WEIR_TRY(catch_up());
    return redeploy({fmt::format("discard:{}", kExtraStore)});
  }
  // Merged inputs without state can be split one at a time, and could then not share a store.
  const bool has_lanes = graph_.has(Op::kLanes);
  if (choice == 1 && !has_lanes && !(run_.splits && graph_.has(Op::kMerge))) {
    note("add a store");
    style_.has_extra_store = true;
    return redeploy({fmt::format("loss:{}", kExtraStore)});
  }
  note("change filters");
  style_.has_filters = !style_.has_filters;
  if (has_lanes) {
    WEIR_TRY(catch_up());
    return redeploy({});
  }
  topology_ = build_program(graph_, style_).topology;
  // The other instances keep the previous program.
  return restart(std::string(deployment_.instances().begin()->first));
}

Status Service::catch_up() {
  WEIR_TRY(await_growth());
  WEIR_TRY(deployment_.drain());
  return await_sessions();
}

// Replaces all instances. The first attempt may die while it migrates the state.
Status Service::redeploy(const Entries& accepted) {
  WEIR_TRY(end_instances(0));
  WEIR_TRY(deployment_.await_departures());
  topology_ = build_program(graph_, style_).topology;
  settings_["weir.upgrade.accept"] = fmt::format("{}", fmt::join(accepted, ","));
  if (run_.is_interrupted) {
    WEIR_TRY(start("a", Fate::kDies));
    WEIR_TRY(deployment_.await_departures());
  }
  return start_instances();
}

Result<std::unique_ptr<SessionProcessor>> Service::open_sessions(Backend& backend,
                                                                 const Environment& environment,
                                                                 const AppOptions& app) {
  SessionProcessorOptions options;
  options.group = event_time::kSessionGroup;
  options.topics = {input_topic(0)};
  options.outputs = {kSessionResults};
  options.lanes.has_threads = false;
  options.lanes.crashes_max = 0;  // the run's kills would count against healthy records
  options.processing_guarantee =
      is_exactly_once() ? ProcessingGuarantee::kExactlyOnceV2 : ProcessingGuarantee::kAtLeastOnce;
  options.transaction =
      optional_rng_.chance(1, 2) ? SessionTransaction::kBulk : SessionTransaction::kPrefix;
  options.transaction_timeout = std::chrono::milliseconds(app.transaction_timeout_ms);
  options.member =
      GroupOptions{.max_poll_interval = std::chrono::milliseconds(app.max_poll_interval_ms)};
  options.state_dir = app.state_dir;
  options.files = &environment.files;
  options.checkpoint_interval = std::chrono::milliseconds(optional_rng_.between(100, 2000));
  if (const std::string split = "split:" + options.topics.front();
      app.accepted_changes.starts_with(split)) {
    options.accepted_changes = split;
  }
  return SessionProcessor::open(backend, environment.clock, options, session_handler());
}

Status Service::await_sessions() {
  if (!run_.has_sessions) {
    return {};
  }
  return deployment_.step_until("the sessions", [this]() -> Result<bool> {
    std::int64_t committed = 0;
    WEIR_TRY_ASSIGN(const auto offsets,
                    deployment_.admin().group_offsets(event_time::kSessionGroup));
    for (const auto& [partition, position] : offsets) {
      committed += partition.topic == input_topic(0) ? position.offset.value() : 0;
    }
    const auto stored = std::span(graph_.inputs).first(stored_);
    return committed == std::ranges::count(stored, 0U, &Input::source);
  });
}

Status Service::check_sessions() {
  if (!run_.has_sessions) {
    return {};
  }
  Graph lanes{.nodes = {{}, {.op = Op::kLanes, .inputs = {0}}}, .inputs = graph_.inputs};
  std::erase_if(lanes.inputs, [](const Input& input) { return input.source != 0; });
  WEIR_TRY_ASSIGN(const auto records, Topics(log()).read(kSessionResults));
  const std::string difference =
      find_difference(expected_results(lanes, {}, interpret(lanes)),
                      {.nodes = {{1, lines_of(lanes.nodes.back(), records)}}}, run_.repeats);
  return difference.empty()
             ? Status()
             : Error(Errc::kInvalidRecord, "in the session processor, " + difference);
}

}  // namespace weir::test::graphs
