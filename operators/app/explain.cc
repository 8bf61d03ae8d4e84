#include "operators/plan/graph.h"
#include "operators/plan/order_plan.h"
#include "operators/plan/ordered_stages.h"
#include "operators/plan/record_path.h"
#include "operators/plan/wave_plan.h"

#include <weir/operators/internal/explain.h>

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

namespace weir::internal {
namespace {

std::string_view name_of(Pass pass) {
  switch (pass) {
    case Pass::kWaves:
      return "in memory";
    case Pass::kDirectCalls:
      return "direct calls";
    case Pass::kKeyedInput:
      return "input divided by key";
    case Pass::kPackedRows:
      return "packed rows";
    case Pass::kOmittedValues:
      return "omitted values";
    case Pass::kPartialAggregates:
      break;
  }
  return "partial aggregates";
}

PassChoice choose_route(const std::string& topic, const WavePlan& waves,
                        const AppOptions& options) {
  if (const auto stored = waves.stored.find(topic); stored != waves.stored.end()) {
    return {Pass::kWaves, topic, false, stored->second};
  }
  if (options.num_stream_threads > 1) {
    return {Pass::kWaves, topic, false, "several threads share the tasks"};
  }
  return {Pass::kWaves, topic, true, "whenever one thread runs all tasks"};
}

PassChoice choose_values(const std::string& topic, const Plan& plan, const AppOptions& options) {
  const auto is_counted = [&](const PlanNode& source) { return is_only_counted(plan, source); };
  if (!any_node(plan, topic_ends(plan, topic, NodeKind::kSource), is_counted)) {
    return {Pass::kOmittedValues, topic, false, "its reader uses the values"};
  }
  return {Pass::kOmittedValues, topic, options.repartition_omits_values,
          options.repartition_omits_values ? "its reader only counts the records"
                                           : "weir.repartition.omit.values is false"};
}

}  // namespace

std::string explain(const Topology& topology, const AppOptions& options,
                    std::vector<PassChoice> choices) {
  const Topology staged = with_ordered_stages(topology, options);
  const Plan& plan = staged.plan();
  const OrderPlan order = plan_order(plan);
  const WavePlan waves =
      plan_waves(plan, options.repartition_order == "arrival" ? nullptr : &order);
  for (const RepartitionTopic& topic : plan.repartition_topics) {
    choices.push_back(choose_route(topic.name, waves, options));
    choices.push_back(choose_values(topic.name, plan, options));
  }
  std::string text = describe_plan(plan) + "Optimizations:\n";
  for (const PassChoice& choice : choices) {
    text +=
        fmt::format("  {}{}{}: {}; {}\n", name_of(choice.pass), choice.topic.empty() ? "" : " for ",
                    choice.topic, choice.is_taken ? "yes" : "no", choice.reason);
  }
  return text;
}

}  // namespace weir::internal
