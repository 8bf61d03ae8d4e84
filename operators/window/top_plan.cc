#include "operators/calendar/window_shape.h"
#include "operators/plan/plan.h"

#include <weir/operators/internal/pre_aggregation.h>
#include <weir/operators/internal/table_top.h>
#include <weir/operators/internal/top_nodes.h>

#include <fmt/format.h>

namespace weir::internal {
namespace {

// The filter assumes that each record that it forwards is ranked. It is therefore left out if an
// exception handler may skip such a record, here or after the repartition.
class TopFilterUnlessSkipping final : public NodeFactory {
 public:
  explicit TopFilterUnlessSkipping(FactoryPtr filter) : filter_(std::move(filter)) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    for (const ErrorStage stage :
         {ErrorStage::kDeserialization, ErrorStage::kProcessing, ErrorStage::kProduction}) {
      if (wiring.task().response(stage) == ErrorResponse::kContinue) {
        return PassFactory().make(slot, wiring);
      }
    }
    return filter_->make(slot, wiring);
  }

 private:
  FactoryPtr filter_;
};

void check_top_ranks(PlanBuilder& plan, std::string_view name, const Top& top) {
  if (top.ranks() == 0 || top.ranks() > Top::kRanksMax) {
    plan.mistake(
        fmt::format("top '{}' has {} ranks: use 1 to {}", name, top.ranks(), Top::kRanksMax));
  }
}

std::string top_parameters(const Top& top) {
  return fmt::format("the {} {} scores{}", top.ranks(),
                     top.prefers_highest() ? "highest" : "lowest",
                     top.has_ties() ? " with ties" : "");
}

}  // namespace

NodeId plan_table_top(PlanBuilder& plan, GroupId group, const StoreDeclaration& rows,
                      const RepartitionFactories& repartition, const Top& top, FactoryPtr factory) {
  check_top_ranks(plan, rows.name, top);
  if (top.has_ties()) {
    plan.mistake(fmt::format("top '{}': with_ties() needs windows: remove it", rows.name));
  }
  const std::string name = fmt::format("{}-rows", rows.name);
  StoreDeclaration store = declare_store<Bytes, Bytes>(name);
  // The values are part of the keys, so their bytes must not change.
  store.layout.key = compose_layout("table_top", {rows.layout.key, rows.layout.value});
  store.schema.parameters = top_parameters(top);
  const NodeId node =
      plan.add_table_aggregation(group, false, store, repartition, std::move(factory));
  plan.plan().stores.back().is_keyed_by_record = false;
  plan.plan().stores.back().has_paired_keys = true;
  plan.ignore_order(node);
  return node;
}

Handle plan_top(const GroupInput& input, const StoreDeclaration& records, const Top& top,
                const WindowOptions* windows, FactoryPtr factory) {
  PlanBuilder& plan = *input.plan;
  check_top_ranks(plan, records.name, top);
  if (top.has_ties() && windows == nullptr) {
    plan.mistake(fmt::format("top '{}': with_ties() needs windows: remove it or call windowed_by()",
                             records.name));
  }
  StoreDeclaration store = declare_store<Bytes, Bytes>(records.name);
  store.layout = {compose_layout("top", {records.layout.key}),
                  compose_layout("top", {records.layout.value})};
  if (windows != nullptr) {
    require_aligned_windows(plan, *windows, store.name, "top()");
    store.schema.kind = state::StoreKind::kWindow;
    fit_store_to_windows(plan, *windows, std::nullopt, store);
    store.schema.parameters.insert(0, " in ");
  }
  store.schema.parameters.insert(0, top_parameters(top));
  const NodeId node =
      plan.add_aggregation(input.group, false, store, input.repartition, std::move(factory));
  plan.plan().stores.back().is_keyed_by_record = false;
  plan.plan().stores.back().has_paired_keys = true;
  if (windows == nullptr) {
    plan.ignore_order(node);
  }
  apply_window_options(plan, node);
  return {input.plan, node};
}

GroupInput plan_top_filter(GroupInput input, std::string_view name, FactoryPtr factory) {
  PlanBuilder& plan = *input.plan;
  if (plan.group(input.group).key_changed) {
    const NodeId filter = plan.add_node(
        Operator::kTopFilter, {plan.group(input.group).parent},
        name.empty() ? plan.next_name("KSTREAM-FILTER-") : fmt::format("{}-candidates", name),
        std::make_shared<TopFilterUnlessSkipping>(std::move(factory)));
    input.group = add_unshared_group(plan, input.group, filter);
  }
  return input;
}

void require_final_windows(const Handle& table, std::string_view name) {
  const WindowOptions* windows = final_windows_before(table.plan->plan(), table.node);
  if (windows == nullptr || !windows->shape->is_aligned()) {
    table.plan->mistake(fmt::format(
        "top_per_window '{}' must follow tumbling, hopping or calendar windows in event "
        "time, with emit(Emit::kOnClose, ResultTime::kWindowEnd) and no store between",
        name));
  }
}

void mark_ranked_windows(const Handle& table) {
  if (const WindowOptions* windows = final_windows_before(table.plan->plan(), table.node)) {
    table.plan->plan().nodes.back().ranked_windows = windows->shape;
  }
}

}  // namespace weir::internal
