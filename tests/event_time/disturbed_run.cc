#include "tests/event_time/disturbed_run.h"

#include "tests/event_time/model/reference.h"

#include <weir/operators/app_snapshot.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace weir::test::event_time {
namespace {

using Storing = ScenarioTopics::Storing;

constexpr const char* kAcceptSetting = "weir.upgrade.accept";

bool has_op(const Scenario& scenario, Op op) {
  return std::ranges::count(scenario.steps, op, &Step::op) > 0;
}

Status compare(const Scenario& scenario, const Results& expected, Backend& log, Repeats repeats) {
  WEIR_TRY_ASSIGN(const Results actual, ScenarioTopics(scenario, log).read_results());
  const std::string difference = find_difference(scenario, expected, actual, repeats);
  return difference.empty()
             ? Status()
             : Error(Errc::kInvalidRecord, scenario.results_topic() + ": " + difference);
}

}  // namespace

Settings settings_of(const Scenario& scenario) {
  Settings settings{{"application.id", scenario.application_id()}};
  if (!scenario.has_cache) {
    settings["statestore.cache.max.bytes"] = "0";
  }
  return settings;
}

Disturbances Disturbances::draw(const Scenario& scenario) {
  Rng rng(scenario.seed + (2ULL << 40U));
  Disturbances drawn;
  drawn.is_interrupted = rng.chance(1, 2);
  drawn.has_sessions = rng.chance(1, 4);
  drawn.changes_program = rng.chance(1, 3);
  // On a shared log, sessions fence each other on threads of their own, so a seed would not repeat.
  drawn.is_shared = rng.chance(1, 3) && !drawn.has_sessions && !has_op(scenario, Op::kLanes);
  // A replay orders ties and disorder by partition, which a growth changes.
  if (rng.chance(2, 3) && (scenario.timing == Timing::kRising || scenario.mode != Mode::kReplay)) {
    // Without cuts, only a reader that knew the earlier count can keep a key's records together.
    const bool needs_cuts = scenario.mode == Mode::kReplay || drawn.has_sessions;
    drawn.growth = needs_cuts || rng.chance(2, 3) ? Growth::kOrdered : Growth::kByOtherTools;
    // Unspecified results depend on which keys share a task.
    drawn.splits = rng.chance(1, 2) && scenario.is_specified();
  }
  return drawn;
}

DisturbedRun::DisturbedRun(const Scenario& scenario, const Disturbances& disturbances)
    : scenario_(scenario),
      sessions_(session_scenario(scenario)),
      disturbances_(disturbances),
      rng_(~scenario.seed),
      optional_rng_(scenario.seed + (3ULL << 40U)),
      program_{.omits_pre_aggregation = disturbances.changes_program &&
                                        std::ranges::any_of(scenario.steps, &Step::pre_aggregates)},
      deployment_(deployment_options(), [this] { return build_topology(scenario_, program_); }),
      topics_(scenario, deployment_.log()),
      inputs_(scenario, topics_, deployment_.log()),
      settings_(settings_of(scenario)),
      is_exactly_once_(rng_.chance(1, 2)),
      instances_max_(rng_.between(1, 3)) {
  settings_["processing.guarantee"] = is_exactly_once_ ? "exactly_once_v2" : "at_least_once";
  settings_["poll.ms"] = "10";
  const std::int64_t interval_min_ms = has_op(scenario, Op::kLanes) ? 1 : 0;
  maybe_set("commit.interval.ms",
            rng_.between(interval_min_ms, disturbances.has_threads ? 20 : 200));
  maybe_set("buffered.records.per.partition", rng_.between(1, 50));
  maybe_set("weir.checkpoint.interval.ms", rng_.between(100, 1000));
  maybe_set("weir.repartition.ahead.max.bytes", rng_.between(1024, 4096));
  if (scenario.seed % 20 == 0) {  // stores evict, and releases take several commits
    settings_["weir.memory.max.bytes"] = std::to_string(4096U << (scenario.seed / 20 % 3));
  }
  settings_.insert(disturbances.settings.begin(), disturbances.settings.end());
  history_ =
      fmt::format("{} interrupted={} shared={} sessions={}", settings_, disturbances.is_interrupted,
                  disturbances.is_shared, disturbances.has_sessions);
}

Deployment::Options DisturbedRun::deployment_options() {
  Deployment::Options options{.seed = scenario_.seed,
                              .has_threads = disturbances_.has_threads,
                              .is_uneven = true,
                              .is_interrupted = disturbances_.is_interrupted,
                              .is_shared = disturbances_.is_shared,
                              // After the instances, which can thus see a growth end too early.
                              .each_step = [this] { return inputs_.release(); }};
  if (disturbances_.has_sessions) {
    options.open_sessions = std::bind_front(&DisturbedRun::open_sessions, this);
  }
  return options;
}

Result<std::unique_ptr<SessionProcessor>> DisturbedRun::open_sessions(
    Backend& backend, const Environment& environment, const AppOptions& app) {
  SessionProcessorOptions options;
  options.group = kSessionGroup;
  options.topics = {scenario_.input_topic(0)};
  options.outputs = {sessions_.results_topic()};
  options.lanes.has_threads = false;
  options.lanes.crashes_max = 0;  // the run's kills would count against healthy records
  options.processing_guarantee =
      is_exactly_once_ ? ProcessingGuarantee::kExactlyOnceV2 : ProcessingGuarantee::kAtLeastOnce;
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

void DisturbedRun::maybe_set(const std::string& name, std::int64_t value) {
  if (rng_.chance(1, 2)) {
    settings_[name] = std::to_string(value);
  }
}

void DisturbedRun::note(const std::string& event, const std::string& detail) {
  events_.insert(event);
  history_ += fmt::format("\n  at input {}: {} {}", stored_, event, detail);
  WEIR_INFO("event of the run: {} {} input={}", event, detail, stored_);
}

Status DisturbedRun::check(const Results& expected) {
  const Repeats repeats = is_exactly_once_ ? Repeats::kRefused : Repeats::kAllowed;
  WEIR_TRY(topics_.create());
  if (disturbances_.has_sessions) {
    WEIR_TRY(ScenarioTopics(sessions_, deployment_.log()).create());
  }
  WEIR_TRY(run());
  WEIR_TRY(compare(scenario_, expected, deployment_.log(), repeats));
  return disturbances_.has_sessions
             ? compare(sessions_, serial_results(sessions_), deployment_.log(), repeats)
             : Status();
}

Status DisturbedRun::run() {
  const std::size_t total = scenario_.inputs.size();
  if (scenario_.mode == Mode::kCatchUp) {
    WEIR_TRY(run_live(total / 4));
    WEIR_TRY(end_instances(0));
  }
  WEIR_TRY(scenario_.mode == Mode::kLive ? run_live(total) : run_behind(total));
  WEIR_TRY(await_growth());
  if (rng_.chance(1, 2)) {
    WEIR_TRY(deployment_.drain());
  }
  WEIR_TRY(end_instances(1));
  WEIR_TRY(deployment_.finish_input());
  WEIR_TRY(await_sessions());
  WEIR_TRY(check_task_count());
  WEIR_TRY(deployment_.stop(deployment_.instances().begin()->first));
  return deployment_.await_departures();
}

Status DisturbedRun::run_live(std::size_t end) {
  WEIR_TRY(start_instances());
  while (stored_ < end) {
    WEIR_TRY(store_some(end));
    WEIR_TRY(optional_rng_.chance(1, 5) ? maybe_interrupt() : Status());
    WEIR_TRY(deployment_.step(rng_.between(0, 10)));
    WEIR_TRY(rng_.chance(1, 8) ? restart() : Status());
    WEIR_TRY(optional_rng_.chance(1, 6) ? maybe_upgrade() : Status());
  }
  return {};
}

Status DisturbedRun::run_behind(std::size_t end) {
  while (stored_ < end) {
    WEIR_TRY(store_some(end));
    WEIR_TRY(deployment_.step(inputs_.is_settled() ? 0 : optional_rng_.between(0, 20)));
  }
  WEIR_TRY(start_instances());
  for (std::int64_t left = rng_.between(0, 3); left > 0; --left) {
    WEIR_TRY(maybe_interrupt());
    WEIR_TRY(deployment_.step(rng_.between(5, 40)));
    WEIR_TRY(restart());
  }
  return maybe_upgrade();
}

Status DisturbedRun::store_some(std::size_t end) {
  if (disturbances_.growth != Growth::kNone && optional_rng_.chance(1, 4)) {
    WEIR_TRY_ASSIGN(const std::string growth, inputs_.grow(disturbances_.growth));
    if (!growth.empty()) {
      note(disturbances_.growth == Growth::kOrdered ? "grow" : "add partitions", growth);
      has_unsplit_growth_ = true;
    }
    // Records that are held back would be late after these lanes (docs/reference/time.md).
    const Step& first = scenario_.steps.front();
    WEIR_TRY(first.op == Op::kLanes && first.rekey == Rekey::kNone ? await_growth() : Status());
  }
  const std::size_t begin =
      std::exchange(stored_, std::min<std::size_t>(end, stored_ + 1 + rng_.below(30)));
  if (!disturbances_.has_threads) {
    return inputs_.store_until(stored_);
  }
  return topics_.store(begin, stored_,
                       deployment_.instances().empty() ? Storing::kTogether : Storing::kOneByOne);
}

Status DisturbedRun::await_growth() {
  return deployment_.step_until("the growth to end", [this] { return inputs_.is_settled(); });
}

Status DisturbedRun::await_sessions() {
  if (!disturbances_.has_sessions) {
    return {};
  }
  return deployment_.step_until("the sessions", [this]() -> Result<bool> {
    std::int64_t committed = 0;
    WEIR_TRY_ASSIGN(const auto offsets, deployment_.admin().group_offsets(kSessionGroup));
    for (const auto& [partition, position] : offsets) {
      committed += partition.topic == scenario_.input_topic(0) ? position.offset.value() : 0;
    }
    const auto stored = std::span(scenario_.inputs).first(stored_);
    return committed == std::ranges::count(stored, 0U, &Input::topic);
  });
}

Status DisturbedRun::check_task_count() {
  const std::int32_t tasks =
      deployment_.instances().begin()->second.app->snapshot().task_counts.front();
  if (tasks == scenario_.partitions) {
    return {};
  }
  note("more tasks", std::to_string(tasks));
  return events_.contains("split")
             ? Status()
             : Error(Errc::kInvalidConfig, "the number of tasks has changed without a split");
}

Status DisturbedRun::start(const std::string& name, Fate fate) {
  const std::int64_t threads = rng_.between(1, 3);
  note(fate == Fate::kDies ? "die while starting" : "start",
       fmt::format("{} with {} threads", name, threads));
  settings_["num.stream.threads"] = std::to_string(threads);
  WEIR_TRY(inputs_.release());  // the producers of a directory do not outlive its application
  return deployment_.start(name, settings_, fate);
}

// Only the first one accepts changes.
Status DisturbedRun::start_instances() {
  for (std::int64_t index = 0; index < instances_max_; ++index) {
    WEIR_TRY(start(std::string(1, static_cast<char>('a' + index))));
    settings_.erase(kAcceptSetting);
  }
  return {};
}

Status DisturbedRun::end(const std::string& name) {
  if (rng_.chance(1, 3)) {
    const bool may_die = disturbances_.is_interrupted && optional_rng_.chance(1, 2);
    note(may_die ? "die while stopping" : "stop", name);
    return deployment_.stop(name, may_die ? Fate::kDies : Fate::kLives);
  }
  note("crash", name);
  deployment_.crash(name);
  return {};
}

Status DisturbedRun::end_instances(std::size_t remaining) {
  while (deployment_.instances().size() > remaining) {
    WEIR_TRY(end(any_instance()));
  }
  return {};
}

std::string DisturbedRun::any_instance() {
  const auto& instances = deployment_.instances();
  return std::next(instances.begin(), rng_.between(0, std::ssize(instances) - 1))->first;
}

// An instance ends and returns, or is replaced by one without local state.
Status DisturbedRun::restart() {
  const std::string name = any_instance();
  WEIR_TRY(end(name));
  WEIR_TRY(deployment_.step(rng_.between(0, 10)));
  return start(rng_.chance(1, 4) ? name + "x" : name);
}

Status DisturbedRun::maybe_interrupt() {
  if (!disturbances_.is_interrupted) {
    return {};
  }
  const std::string name = any_instance();
  // Under at-least-once, the output of a paused instance may follow that of its successor.
  if (is_exactly_once_ && optional_rng_.chance(1, 3)) {
    note("hang", name);
    return deployment_.interrupt(name, Fate::kHangs);
  }
  note("die", name);
  WEIR_TRY(deployment_.interrupt(name, Fate::kDies));
  return start(optional_rng_.chance(1, 4) ? name + "x" : name);
}

Status DisturbedRun::maybe_upgrade() {
  if (disturbances_.splits && std::exchange(has_unsplit_growth_, false)) {
    note("split");
    WEIR_TRY(catch_up());
    WEIR_TRY(redeploy(inputs_.splits()));
  }
  return disturbances_.changes_program ? change_program() : Status();
}

// The changes that docs/tasks/change.md allows, with the conditions that it names.
Status DisturbedRun::change_program() {
  const bool has_lanes = has_op(scenario_, Op::kLanes);
  const bool is_wanted = optional_rng_.chance(1, 2);
  if (is_wanted && std::exchange(program_.omits_pre_aggregation, false)) {
    note("add pre-aggregation");
    return redeploy({});
  }
  if (is_wanted && has_op(scenario_, Op::kFold) && !std::exchange(program_.has_new_types, true)) {
    note("change types");
    return redeploy({});
  }
  const std::uint64_t choice = optional_rng_.below(3);
  if (choice == 0 && !std::exchange(program_.has_new_names, true)) {
    note("rename");
    WEIR_TRY(catch_up());
    return redeploy(renames(scenario_));
  }
  // Merged inputs without state can be split one at a time, and could then not share a store.
  const bool can_add_store = !has_lanes && !(disturbances_.splits && has_op(scenario_, Op::kMerge));
  if (program_.has_extra_store || (choice == 1 && can_add_store)) {
    program_.has_extra_store = !program_.has_extra_store;
    note(program_.has_extra_store ? "add a store" : "remove a store");
    WEIR_TRY(program_.has_extra_store ? Status() : catch_up());
    return redeploy(program_.has_extra_store ? Entries()
                                             : Entries{fmt::format("discard:{}", kExtraStore)});
  }
  note("change filters");
  program_.has_filters = !program_.has_filters;
  if (!has_lanes) {
    return restart();  // the other instances keep the previous program
  }
  WEIR_TRY(catch_up());
  return redeploy({});
}

Status DisturbedRun::catch_up() {
  WEIR_TRY(await_growth());
  WEIR_TRY(deployment_.drain());
  return await_sessions();
}

// Replaces all instances. The first attempt may die while it migrates the state.
Status DisturbedRun::redeploy(const Entries& accepted) {
  WEIR_TRY(end_instances(0));
  WEIR_TRY(deployment_.await_departures());
  settings_[kAcceptSetting] = fmt::format("{}", fmt::join(accepted, ","));
  if (disturbances_.is_interrupted) {
    WEIR_TRY(start("a", Fate::kDies));
    WEIR_TRY(deployment_.await_departures());
  }
  return start_instances();
}

}  // namespace weir::test::event_time
