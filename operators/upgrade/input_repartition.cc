#include "operators/upgrade/input_repartition.h"

#include "operators/plan/plan.h"
#include "operators/upgrade/accepted_changes.h"

#include <weir/operators/internal/sink_nodes.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

Status repartition_input(Plan& plan, const std::string& input) {
  using Raw = std::optional<std::string>;
  const std::string topic = input + "-by-key-repartition";
  bool is_read = false;
  bool loads_first = false;
  for (PlanNode& node : plan.nodes) {
    if (node.kind == NodeKind::kSource && !node.is_internal) {
      const bool reads = std::ranges::count(node.topics, input) > 0;
      is_read = is_read || reads;
      loads_first = loads_first || (reads && node.input.loads_first);
      std::ranges::replace(node.topics, input, topic);
    }
  }
  if (!is_read || plan.is_repartition_topic(topic)) {
    return Error(
        Errc::kInvalidConfig,
        fmt::format("weir.upgrade.accept=repartition:{}: {}", input,
                    is_read
                        ? "the program already has a topic " + topic + "; rename that repartition"
                        : "the program has no such input topic; correct or remove the entry"));
  }
  plan.repartition_topics.push_back({topic, 0, {"bytes", "bytes"}});
  const auto source_id = static_cast<NodeId>(plan.nodes.size());
  PlanNode sink(Operator::kSink, topic + "-sink",
                std::make_shared<SinkFactory<Raw, Raw>>(topic, false));
  sink.parents = {source_id};
  sink.topics = {topic};
  sink.is_internal = true;
  PlanNode source(Operator::kSource, topic + "-input", std::make_shared<SourceFactory<Raw, Raw>>());
  source.children = {source_id + 1};
  source.child_names = {sink.name};
  source.topics = {input};
  source.input.loads_first = loads_first;
  source.key = source.value = type_info<Raw>();
  plan.nodes.push_back(std::move(source));
  plan.nodes.push_back(std::move(sink));
  return {};
}

Status apply_repartitions(Plan& plan, std::string_view accepted_changes) {
  WEIR_TRY_ASSIGN(const AcceptedChanges accepted, AcceptedChanges::parse(accepted_changes));
  for (const std::string& input : accepted.split) {
    const auto reads_it = [&](const PlanNode& node) {
      return node.kind == NodeKind::kSource && !node.is_internal &&
             std::ranges::count(node.topics, input) > 0;
    };
    if (std::ranges::none_of(plan.nodes, reads_it)) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("weir.upgrade.accept=split:{}: the program has no such input topic; "
                               "correct or remove the entry",
                               input));
    }
  }
  for (const std::string& input : accepted.repartitioned) {
    WEIR_TRY(repartition_input(plan, input));
  }
  plan.sub_topologies = cut_into_sub_topologies(plan);
  return {};
}

}  // namespace

Topology repartition_inputs(Topology topology, std::string_view accepted_changes) {
  if (accepted_changes.empty() || !topology.status().ok()) {
    return topology;
  }
  auto plan = std::make_shared<Plan>(topology.plan());
  plan->status = apply_repartitions(*plan, accepted_changes);
  return Topology(std::move(plan));
}

}  // namespace weir::internal
