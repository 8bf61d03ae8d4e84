#include "tests/event_time/graphs/service.h"

#include <weir/operators/app_snapshot.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <chrono>
#include <span>
#include <utility>

// Growth, deployments, and the session processor that runs beside the application.
namespace weir::test::graphs {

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
  if (run_.growth == Growth::kNone) {
    return {};
  }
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
    return redeploy({});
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
