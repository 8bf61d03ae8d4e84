#include "operators/calendar/window_shape.h"
#include "operators/plan/graph.h"
#include "operators/plan/plan.h"

#include <weir/operators/internal/window_plan.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

// How long the aggregation still reads a row that has expired for queries.
std::int64_t extra_retention_ms(const WindowOptions& options, std::int64_t retention_ms) {
  if (options.shape->kind == WindowKind::kSession) {
    // A record can merge a closed session into an open one, unless it was emitted as final.
    return options.emit == Emit::kOnClose ? 0 : options.shape->size_ms;
  }
  constexpr std::int64_t kLagMsMin = 60'000;
  return options.clock == WindowClock::kPerInput
             ? std::clamp(retention_ms, kLagMsMin, kWindowDurationMax)
             : 0;
}

}  // namespace

NodeId partitioned_input(const GroupInput& input, const std::string& default_name,
                         bool is_generated) {
  PlanBuilder& plan = *input.plan;
  PlanBuilder::Group& group = plan.group(input.group);
  if (!group.key_changed) {
    plan.offer_crossing(group.parent, input.repartition);
    return group.parent;
  }
  if (group.name.empty()) {
    return plan.add_repartition_nodes(default_name, is_generated, 0, group.parent,
                                      input.repartition);
  }
  if (!group.shared_repartition.has_value()) {
    group.shared_repartition =
        plan.add_repartition_nodes(group.name, false, 0, group.parent, input.repartition);
  }
  return *group.shared_repartition;
}

void fit_store_to_windows(PlanBuilder& plan, const WindowOptions& options,
                          std::optional<std::chrono::milliseconds> retention,
                          StoreDeclaration& store) {
  const WindowShape& shape = *options.shape;
  const auto report = [&](std::string_view text) {
    plan.mistake(fmt::format("store '{}': {}", store.name, text));
  };
  if (const Status valid = shape.validate(); !valid.ok()) {
    report(valid.error().message());
    return;
  }
  state::StoreSchema& schema = store.schema;
  schema.retention_ms = retention.has_value() ? retention->count() : shape.retention_min_ms();
  if (schema.retention_ms < shape.retention_min_ms()) {
    report(
        fmt::format("a retention of {} ms is too short for {} with this grace period: omit it or "
                    "use at least {} ms",
                    schema.retention_ms, shape.describe(), shape.retention_min_ms()));
  }
  if (schema.kind == state::StoreKind::kWindowWithDuplicates) {
    report("an aggregation has one value per window: remove retain_duplicates");
  }
  if (shape.kind == WindowKind::kUnlimited && options.emit == Emit::kOnClose) {
    report("an unlimited window never closes: use Emit::kOnUpdate");
  }
  if (options.result_time == ResultTime::kWindowEnd && options.emit != Emit::kOnClose) {
    report("only final results can have ResultTime::kWindowEnd: use Emit::kOnClose");
  }
  if (shape.is_processing_time && options.clock != WindowClock::kSingleInput) {
    report("a cogroup cannot use processing time: merge the streams instead");
  }
  const bool has_size = shape.kind == WindowKind::kHopping || shape.kind == WindowKind::kSliding;
  schema.window_size_ms = has_size ? shape.size_ms : 0;
  schema.extra_retention_ms = extra_retention_ms(options, schema.retention_ms);
  schema.is_aligned = shape.is_aligned();
  schema.parameters = shape.describe();
}

void skip_count_name(PlanBuilder& plan, const WindowOptions& options) {
  if (options.shape->kind != WindowKind::kSliding) {
    plan.next_name({});
  }
}

void apply_window_options(PlanBuilder& plan, NodeId node) {
  const WindowOptions* const windows = plan.plan().nodes[node].windows;
  if (windows == nullptr) {
    return;
  }
  Traits& traits = plan.plan().nodes[node].traits;
  traits.changes_times = windows->shape->is_processing_time;
  traits.grace_ms = windows->shape->grace_ms;
  if (windows->emit == Emit::kOnClose) {
    // Only the task's time tells which rows were emitted, so they cannot move to another partition.
    plan.plan().stores.back().is_keyed_by_record = false;
  }
  if (windows->shape->is_processing_time && windows->counts_partials) {
    plan.ignore_order(node);
  }
  if (windows->late_topic.has_value()) {
    // Only declares the topic. The aggregation writes to it.
    plan.add_sink(*windows->late_topic, node, std::make_shared<const PassFactory>());
  }
}

bool has_aligned_windows(const WindowOptions& options) {
  return options.shape->is_aligned() && options.shape->validate().ok();
}

void require_aligned_windows(PlanBuilder& plan, const WindowOptions& options,
                             std::string_view store, std::string_view what) {
  if (!options.shape->is_aligned()) {
    plan.mistake(
        fmt::format("store '{}': {} is not available in {}: use tumbling or hopping windows", store,
                    what, options.shape->describe()));
  }
}

std::string describe_windows(const WindowOptions& options) {
  return options.shape->describe();
}

const WindowOptions* final_windows_before(const Plan& plan, NodeId node) {
  const PlanNode& at = plan.nodes[node];
  if (at.windows != nullptr) {
    const bool is_final =
        at.windows->result_time == ResultTime::kWindowEnd && !at.uses_processing_time();
    return is_final ? at.windows : nullptr;
  }
  const bool passes_on = at.kind == NodeKind::kProcessor && at.parents.size() == 1 &&
                         at.stores.empty() && !at.traits.changes_times;
  return passes_on ? final_windows_before(plan, at.parents.front()) : nullptr;
}

bool reads_final_results(const Plan& plan, NodeId node) {
  const PlanNode& window = plan.nodes[node];
  if (window.windows == nullptr || !window.withholds_results() ||
      window.windows->clock != WindowClock::kSingleInput) {
    return false;
  }
  const NodeId source = window.parents.front();
  return plan.nodes[source].is_internal &&
         any_node(plan, predecessors(plan, source, kAcrossTasks), [&](const PlanNode& writer) {
           return final_windows_before(plan, writer.parents.front()) != nullptr;
         });
}

TimeSlices slices_of(const Plan& plan, NodeId node, const WindowOptions& options) {
  if (options.shape->is_processing_time) {
    return {};
  }
  // Final results have stamps above their timestamps, but arrive in the order of the timestamps.
  const bool is_never_late = final_windows_before(plan, node) != nullptr;
  return TimeSlices([shape = options.shape, is_never_late](Timestamp time) {
    TimeSlice slice = shape->slice_of(time);
    if (is_never_late && slice.from < slice.to) {
      slice.closes_at = INT64_MAX;
    }
    return slice;
  });
}

bool hides_pre_aggregation(const GroupInput& input, const WindowOptions& options) {
  return input.plan->group(input.group).key_changed && options.emit == Emit::kOnClose &&
         !options.late_topic.has_value() && !options.counts_partials &&
         !options.shape->is_processing_time && has_aligned_windows(options);
}

void offer_pre_aggregation(PlanBuilder& plan, NodeId node, PreAggregationOffer offer) {
  plan.plan().pre_aggregations[plan.plan().nodes[node].stores.front()] =
      std::make_shared<const PreAggregationOffer>(std::move(offer));
}

Handle add_cogroup(const std::vector<CogroupPart>& parts, const StoreDeclaration& store,
                   FactoryPtr merge) {
  constexpr std::string_view kPrefix = "COGROUPKSTREAM-AGGREGATE-";
  PlanBuilder& plan = *parts.front().input.plan;
  const std::string name = plan.store_name(store, kPrefix);
  std::vector<NodeId> nodes;
  for (const CogroupPart& part : parts) {
    if (part.input.plan.get() != &plan) {
      plan.mistake(
          fmt::format("the inputs of cogroup '{}' must come from one StreamBuilder", name));
      break;
    }
    const bool is_taken = plan.plan().is_repartition_topic(name + "-repartition");
    nodes.push_back(partitioned_input(part.input,
                                      is_taken ? fmt::format("{}-{}", name, nodes.size()) : name,
                                      store.name.empty()));
  }
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const Operator op =
        parts[i].factory->windows() == nullptr ? Operator::kAggregate : Operator::kWindow;
    nodes[i] = plan.add_processor(op, kPrefix, {nodes[i]}, parts[i].factory);
    if (i == 0) {
      plan.add_store(nodes[i], name, store, store.name.empty());
    } else {
      plan.plan().nodes[nodes[i]].stores.push_back(name);
    }
    apply_window_options(plan, nodes[i]);
  }
  return {parts.front().input.plan,
          plan.add_processor(Operator::kCogroupMerge, "COGROUPKSTREAM-MERGE-", std::move(nodes),
                             std::move(merge))};
}

std::int64_t WindowFactoryBase::result_delay_ms() const {
  const WindowShape& shape = *options_.shape;
  if (options_.emit != Emit::kOnClose || shape.is_processing_time) {
    return 0;
  }
  if (options_.result_time == ResultTime::kWindowEnd && shape.kind != WindowKind::kSession) {
    return shape.grace_ms + 1;
  }
  return shape.size_ms + shape.grace_ms + (shape.is_aligned() ? 0 : 1);
}

}  // namespace weir::internal
