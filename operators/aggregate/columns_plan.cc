#include "operators/aggregate/columns_plan.h"

#include "operators/aggregate/column_value_tree.h"
#include "operators/calendar/window_shape.h"
#include "operators/plan/plan.h"

#include <weir/operators/internal/column_nodes.h>

#include <fmt/format.h>

namespace weir::internal {
namespace {

void add_states_store(PlanBuilder& plan, NodeId node, StoreDeclaration rows) {
  const bool is_keyed_by_record = plan.plan().stores.back().is_keyed_by_record;
  rows.value = type_info<Bytes>();
  rows.layout.value = compose_layout("columns", {layout_of<Bytes>()});
  plan.add_store(node, plan.plan().nodes[node].stores.front() + std::string(kRowStatesSuffix), rows,
                 false);
  plan.plan().stores.back().is_keyed_by_record = is_keyed_by_record;
}

void add_quantile_store(PlanBuilder& plan, NodeId node, const StoreDeclaration& rows) {
  const std::string name =
      plan.plan().nodes[node].stores.front() + std::string(kQuantileValuesSuffix);
  StoreDeclaration values = declare_store<Bytes, Bytes>(name, rows.schema);
  values.layout.key = compose_layout("distinct", {rows.layout.key});
  values.layout.value = compose_layout("columns", {layout_of<Bytes>()});
  plan.add_store(node, name, values, false);
  plan.plan().stores.back().is_keyed_by_record = false;
  plan.plan().stores.back().has_paired_keys = true;
}

void add_distinct_store(PlanBuilder& plan, NodeId node, const StoreDeclaration& rows,
                        const WindowOptions* windows) {
  const std::string name =
      plan.plan().nodes[node].stores.front() + std::string(kDistinctValuesSuffix);
  StoreDeclaration values = declare_store<Bytes, std::int64_t>(name, rows.schema);
  values.layout.key = compose_layout("distinct", {rows.layout.key});
  if (windows != nullptr && has_aligned_windows(*windows)) {
    values.schema.retention_ms = windows->shape->retention_min_ms();
  }
  plan.add_store(node, name, values, false);
  plan.plan().stores.back().is_keyed_by_record = false;
  plan.plan().stores.back().has_paired_keys = true;
}

}  // namespace

void check_columns(PlanBuilder& plan, std::string_view store, const ColumnSummary& columns) {
  if (columns.text.empty()) {
    plan.mistake(fmt::format("store '{}' has no columns: add at least one", store));
  }
  if (columns.repeats_member) {
    plan.mistake(
        fmt::format("store '{}': two counts set the same member: give each its own", store));
  }
  if (columns.has_invalid_quantile) {
    plan.mistake(
        fmt::format("store '{}': give each quantile a fraction from 0 to 1, such as 0.95", store));
  }
  if (columns.has_invalid_half_life) {
    plan.mistake(fmt::format("store '{}': give each ewma a positive half-life", store));
  }
  if (columns.distinct_counts > ColumnSummary::kDistinctCountsMax) {
    plan.mistake(fmt::format("store '{}' has {} distinct counts: use at most {}", store,
                             columns.distinct_counts, ColumnSummary::kDistinctCountsMax));
  }
}

Merging merging_of(const ColumnSummary& columns) {
  if (columns.distinct_counts > 0) {
    return Merging::kNone;  // their values are stored for each row
  }
  if (!columns.is_associative || columns.has_narrow_sum) {  // a part of such a sum can overflow
    return Merging::kSingleRecords;
  }
  return columns.is_commutative ? Merging::kCommutative : Merging::kAssociative;
}

// A column that reaches its limit must be changed, which unread partial aggregates would prevent.
// The writer also evaluates late records, which must not fail.
bool hides_pre_aggregation(const ColumnSummary& columns) {
  return merging_of(columns) == Merging::kCommutative && !columns.has_states &&
         !columns.may_refuse_record;
}

Handle plan_columns(const GroupInput& input, StoreDeclaration store, const ColumnSummary& columns,
                    const WindowOptions* windows, FactoryPtr factory) {
  PlanBuilder& plan = *input.plan;
  check_columns(plan, store.name, columns);
  if (columns.has_running) {
    plan.mistake(fmt::format(
        "store '{}' has previous() or ewma(), which have a value for each record: use rolling()",
        store.name));
  }
  if (windows != nullptr && columns.distinct_counts > 0) {
    require_aligned_windows(plan, *windows, store.name, "count_distinct()");
  }
  store.schema.parameters = fmt::format("the columns ({}){}{}", columns.text,
                                        windows == nullptr ? "" : " in ", store.schema.parameters);
  const NodeId node =
      plan.add_aggregation(input.group, false, store, input.repartition, std::move(factory));
  const std::string& name = plan.plan().nodes[node].stores.front();
  auto summary = std::make_shared<ColumnSummary>(columns);
  summary->wrap_states = columns.has_quantiles ? &with_value_trees : nullptr;
  std::ranges::find(plan.plan().stores, name, &PlanStore::name)->columns = std::move(summary);
  apply_window_options(plan, node);
  if (windows == nullptr && !columns.depends_on_order) {
    plan.ignore_order(node);
  }
  if (columns.has_states || columns.has_float_sums) {
    add_states_store(plan, node, store);
  }
  if (columns.has_quantiles) {
    add_quantile_store(plan, node, store);
  }
  if (columns.distinct_counts > 0) {
    add_distinct_store(plan, node, store, windows);
  }
  return {input.plan, node};
}

}  // namespace weir::internal
