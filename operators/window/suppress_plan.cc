#include "operators/calendar/window_shape.h"
#include "operators/plan/plan.h"

#include <weir/operators/internal/suppress_node.h>
#include <weir/operators/internal/window_node.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

class SuppressFactory final : public NodeFactory {
 public:
  SuppressFactory(SuppressOptions options, MakeSuppressNode make_node)
      : options_(std::move(options)), make_node_(make_node) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return make_node_(slot, wiring, options_);
  }
  std::int64_t result_delay_ms() const override {
    const bool adds_size =
        options_.until_window_closes && options_.windows->kind != WindowKind::kSession;
    return options_.delay_ms + (adds_size ? options_.windows->size_ms : 0);
  }

 private:
  SuppressOptions options_;
  MakeSuppressNode make_node_;
};

// The windows of the nearest aggregation upstream; among several, those with the longest grace.
WindowShapePtr upstream_windows(const Plan& plan, NodeId id) {
  const PlanNode& node = plan.nodes[id];
  if (node.windows != nullptr) {
    return node.windows->shape;
  }
  WindowShapePtr found;
  for (const NodeId parent : node.parents) {
    WindowShapePtr windows = upstream_windows(plan, parent);
    if (windows != nullptr && (found == nullptr || windows->grace_ms > found->grace_ms)) {
      found = std::move(windows);
    }
  }
  return found;
}

// Empty if the rule can be applied to the table.
std::string_view suppress_mistake(const SuppressOptions& options, const PlanNode& table) {
  if (table.table.is_versioned) {
    return "the table is versioned: keep it in a KvStore";
  }
  if (!options.until_window_closes) {
    return options.delay_ms < 0 ? "the time limit is negative: use 0 or more" : "";
  }
  if (options.windows == nullptr || options.windows->kind == WindowKind::kUnlimited) {
    return "the table has no windows that close: aggregate with windowed_by() first, or use "
           "until_time_limit()";
  }
  return options.emits_early ? "early results are not final: remove emit_early_when_full(), or use "
                               "until_time_limit()"
                             : "";
}

}  // namespace

Handle add_suppress(const Handle& table, SuppressOptions options, SuppressTypes types) {
  constexpr std::string_view kPrefix = "KTABLE-SUPPRESS-";
  PlanBuilder& plan = *table.plan;
  const bool is_named = !options.name.empty();
  const std::string name = is_named ? options.name : plan.next_name(kPrefix);
  const std::string store = is_named ? name + "-store" : plan.store_name({}, kPrefix);
  if (!is_named && plan.requires_names()) {
    plan.mistake(
        fmt::format("suppress '{}' has a generated name: call Suppressed::named(), or build with "
                    "require_names = false",
                    name));
  }
  if (types.has_windowed_keys) {
    options.windows = upstream_windows(plan.plan(), table.node);
  }
  if (const std::string_view text = suppress_mistake(options, plan.plan().nodes[table.node]);
      !text.empty()) {
    plan.mistake(fmt::format("suppress '{}': {}", name, text));
    return table;
  }
  if (options.until_window_closes && options.windows->validate().ok()) {
    const WindowShape& windows = *options.windows;
    options.delay_ms =
        windows.grace_ms + (windows.kind == WindowKind::kSession ? windows.size_ms : 0);
  }
  types.store.value = type_info<Bytes>();
  types.store.layout.value = compose_layout("suppressed", {types.store.layout.value});
  types.store.schema.parameters = options.until_window_closes ? "updates until their window closes"
                                                              : "updates until a time limit";
  if (options.windows != nullptr) {
    types.store.schema.parameters += " in " + options.windows->describe();
  }

  plan.request_old_values(table.node, PlanBuilder::Materialize::kIfNeeded);
  const Operator op = options.until_window_closes ? Operator::kFinalSuppress : Operator::kRateLimit;
  const std::int64_t grace_ms = options.delay_ms;
  const NodeId node =
      plan.add_node(op, {table.node}, name,
                    std::make_shared<SuppressFactory>(std::move(options), types.make_node));
  plan.plan().nodes[node].traits.grace_ms = grace_ms;
  plan.add_store(node, store, types.store, false);
  plan.plan().stores.back().is_buffer = true;
  // A windowed key is stored in the partition of the record's key, not in that of its own bytes.
  plan.plan().stores.back().is_keyed_by_record = !types.has_windowed_keys;
  return {table.plan, node};
}

}  // namespace weir::internal
