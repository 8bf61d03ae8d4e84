#include "operators/app/take_snapshot.h"

#include "operators/commit/guarantee.h"

#include <weir/operators/lanes.h>
#include <weir/runtime/memory_budget.h>

#include <algorithm>
#include <chrono>
#include <tuple>

namespace weir::internal {
namespace {

constexpr std::int64_t kThreadBlockedAfterMs = 10'000;

std::int64_t snapshot_ms(Duration time) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(time).count();
}

const char* operator_kind_name(NodeKind kind) {
  switch (kind) {
    case NodeKind::kSource:
      return "source";
    case NodeKind::kSink:
      return "sink";
    case NodeKind::kLanes:
      return "lanes";
    case NodeKind::kProcessor:
      break;
  }
  return "processor";
}

// The plan's nodes keep their NodeId as their index. The global tables follow.
std::vector<OperatorSnapshot> graph_of(const Plan& plan, const std::string& application_id) {
  std::vector<OperatorSnapshot> operators;
  for (const PlanNode& node : plan.nodes) {
    OperatorSnapshot& added =
        operators.emplace_back(OperatorSnapshot{.name = node.name,
                                                .kind = operator_kind_name(node.kind),
                                                .stores = node.stores,
                                                .read_stores = node.read_stores});
    for (const NodeId child : node.children) {
      added.children.push_back(plan.nodes[child].name);
    }
    for (const std::string& topic : node.topics) {
      added.topics.push_back(topic_on_log(plan, application_id, topic));
    }
    if (node.lanes != nullptr && !node.lanes->state_serde.empty()) {
      added.stores.push_back(node.name);
    }
  }
  for (std::size_t i = 0; i < plan.sub_topologies.size(); ++i) {
    for (const NodeId id : plan.sub_topologies[i].nodes) {
      operators[id].sub_topology = static_cast<std::int32_t>(i);
    }
  }
  for (const PlanGlobalTable& table : plan.global_tables) {
    operators.push_back({.name = table.name,
                         .kind = "global",
                         .topics = {table.topic},
                         .stores = {table.store.name}});
  }
  return operators;
}

void set_operator_counts(const Plan& plan, std::span<const OperatorCount> counts,
                         std::vector<OperatorSnapshot>& operators) {
  for (const SubTopology& part : plan.sub_topologies) {
    for (const NodeId id : part.lanes.has_value() ? std::vector<NodeId>() : part.nodes) {
      if (plan.nodes[id].op != Operator::kJoinStep) {
        operators[id].records_in = static_cast<std::int64_t>(counts[id].in);
        operators[id].records_out = static_cast<std::int64_t>(counts[id].out);
      }
      for (std::size_t reason = 0; reason < kDropReasons; ++reason) {
        if (const std::uint64_t dropped = counts[id].dropped.at(reason); dropped > 0) {
          operators[id].dropped.emplace(drop_reason_name(static_cast<DropReason>(reason)), dropped);
        }
      }
    }
  }
}

void complete_lag(AppCore& core, const InputEnds::Reading& ends, std::int64_t sample_age_ms,
                  InputSnapshot& input) {
  if (const auto found = ends.offsets.find(input.partition); found != ends.offsets.end()) {
    const bool is_stable_only =
        reads_committed(core.options()) || core.is_repartition(input.partition.topic);
    input.end = std::max(input.end,
                         is_stable_only ? found->second.last_stable : found->second.high_watermark);
  }
  input.lag_records = std::max<std::int64_t>(0, input.end.value() - input.position.value());
  if (input.lag_records == 0) {
    input.lag_ms = 0;
  } else if (input.lag_ms >= 0) {
    input.lag_ms += sample_age_ms;
  }
}

ThreadSnapshot thread_snapshot_of(AppCore& core, const SampleBoard& board, AppState state) {
  const bool is_working = state == AppState::kRunning || state == AppState::kRebalancing ||
                          state == AppState::kPendingShutdown;
  const MonotonicTime now = core.now();
  ThreadSnapshot thread;
  if (const MonotonicTime active_at = board.active_at(); is_working && active_at < now) {
    thread.silence_ms = snapshot_ms(now - active_at);
    thread.is_blocked =
        thread.silence_ms > kThreadBlockedAfterMs && thread.silence_ms / 2 > core.options().poll_ms;
  }
  if (const std::optional<TaskId> task = board.task()) {
    thread.task = task->to_string();
  }
  if (thread.is_blocked && thread.silence_ms >= snapshot_ms(ProgressWatch::kStalledAfter)) {
    thread.stall = "a stream thread is blocked in a function or in a request to the log";
    thread.stalled_ms = thread.silence_ms;
  } else if (const std::optional<Stall> stall = board.stall(); is_working && stall.has_value()) {
    thread.stall = stall->cause;
    thread.stalled_ms = snapshot_ms(stall->age);
  }
  return thread;
}

std::vector<StoreSnapshot> store_snapshots(AppCore& core, const StoreRegistry& registry) {
  const std::vector<RecordedState> states = core.states();
  const std::vector<RestoreProgress> progress = core.stores().progress();
  std::vector<StoreSnapshot> stores;
  for (const StoreDescription& found : registry.describe()) {
    StoreSnapshot store{.name = found.name,
                        .kind = std::string(store_snapshot_kind(found.schema.kind)),
                        .key_type = found.key_type,
                        .value_type = found.value_type,
                        .partitions = found.partitions,
                        .is_ready = found.is_ready};
    if (found.schema.is_timed() && found.schema.retention_ms < INT64_MAX) {
      store.retention_ms = found.schema.retention_ms;
    }
    if (const auto state = std::ranges::find(states, found.name, &RecordedState::name);
        state != states.end()) {
      store.changelog_topic = state->changelog;
      store.partitions = state->tasks;
    }
    for (const SampleBoard& board : core.sample_boards()) {
      const std::shared_ptr<const ThreadSample> sample = board.latest();
      if (const auto size = sample->stores.find(found.name); size != sample->stores.end()) {
        store.entries = std::max<std::int64_t>(store.entries, 0) + size->second.entries;
        store.memory_bytes = std::max<std::int64_t>(store.memory_bytes, 0) + size->second.bytes;
      }
    }
    std::ranges::copy_if(progress, std::back_inserter(store.restoring),
                         [&](const RestoreProgress& one) { return one.store == found.name; });
    stores.push_back(std::move(store));
  }
  return stores;
}

}  // namespace

AppSnapshot snapshot_of_tasks(AppCore& core) {
  const Plan& plan = core.plan();
  const std::string& id = core.options().application_id;
  const AppState state = core.state();
  const Status error = core.error();
  AppCore::Summary summary = core.summary();
  summary.task_counts.resize(plan.sub_topologies.size());
  AppSnapshot snapshot{.application_id = id,
                       .instance_id = std::move(summary.process_id),
                       .state = std::string(app_state_name(state)),
                       .error = error.ok() ? "" : error.error().to_string(),
                       .idle_advance_ms = core.options().idle_advance_ms,
                       .rebalances = static_cast<std::int64_t>(summary.rebalances),
                       .producer_errors = 0,
                       .task_counts = std::move(summary.task_counts),
                       .operators = graph_of(plan, id)};
  snapshot.warnings = std::move(summary.warnings);
  for (const RepartitionTopic& topic : plan.repartition_topics) {
    snapshot.repartition_topics.push_back(internal_topic_name(id, topic.name));
  }
  std::vector<OperatorCount> counts(plan.nodes.size());
  for (const SampleBoard& board : core.sample_boards()) {
    const std::shared_ptr<const ThreadSample> sample = board.latest();
    snapshot.threads.push_back(thread_snapshot_of(core, board, state));
    snapshot.sampled_at = std::max(snapshot.sampled_at, sample->at);
    snapshot.producer_errors += static_cast<std::int64_t>(sample->producer_errors);
    for (std::size_t node = 0; node < sample->operators.size(); ++node) {
      counts[node] += sample->operators[node];
    }
    const auto ends = core.input_ends().reading_for(sample->taken);
    const std::int64_t age_ms = snapshot_ms(core.now() - sample->taken);
    for (const TaskSnapshot& task : sample->tasks) {
      for (InputSnapshot& input : snapshot.tasks.emplace_back(task).inputs) {
        complete_lag(core, *ends, age_ms, input);
      }
    }
  }
  set_operator_counts(plan, counts, snapshot.operators);
  std::ranges::sort(snapshot.tasks, [](const TaskSnapshot& a, const TaskSnapshot& b) {
    return std::forward_as_tuple(a.sub_topology, a.id.size(), a.id) <
           std::forward_as_tuple(b.sub_topology, b.id.size(), b.id);
  });
  return snapshot;
}

AppSnapshot take_snapshot(AppCore& core, const StoreRegistry& stores) {
  AppSnapshot snapshot = snapshot_of_tasks(core);
  snapshot.stores = store_snapshots(core, stores);
  const MemoryBudget& budget = MemoryBudget::process();
  snapshot.memory_max_bytes = static_cast<std::int64_t>(budget.max_bytes());
  for (std::size_t i = 0; i < kMemoryUses; ++i) {
    const auto use = static_cast<MemoryUse>(i);
    snapshot.memory_used_bytes.emplace(memory_use_name(use), budget.used(use));
  }
  return snapshot;
}

}  // namespace weir::internal

std::string_view weir::store_snapshot_kind(state::StoreKind kind) {
  switch (kind) {
    case state::StoreKind::kWindow:
    case state::StoreKind::kWindowWithDuplicates:
      return "window";
    case state::StoreKind::kSession:
      return "session";
    case state::StoreKind::kVersioned:
      return "versioned";
    case state::StoreKind::kKeyValue:
    case state::StoreKind::kKeyValueWithHeaders:
      break;
  }
  return "keyValue";
}
