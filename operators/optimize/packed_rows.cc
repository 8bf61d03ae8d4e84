#include "operators/optimize/packed_rows.h"

#include "operators/plan/plan.h"

#include <weir/state/internal/packed_row.h>

#include <algorithm>
#include <memory>

namespace weir::internal {
namespace {

// Directly behind a source, a table takes the bytes of its rows.
bool may_store_text(const Plan& plan, const PlanNode& source) {
  return std::ranges::any_of(source.children, [&](NodeId id) {
    const std::vector<std::string>& stores = plan.nodes[id].stores;
    return !stores.empty() && plan.nodes[id].join_inputs.empty() &&
           (plan.nodes[id].op == Operator::kTable ||
            plan.store(stores.front()).layout.value == source.layout.value);
  });
}

// Lanes have their own reader, and a repartition passes an unchanged value on as it was read.
// NOLINTNEXTLINE(misc-no-recursion): a plan has no cycle.
bool needs_text(const Plan& plan, const PlanNode& node) {
  if (node.kind == NodeKind::kLanes ||
      (node.kind == NodeKind::kSource && may_store_text(plan, node))) {
    return true;
  }
  if (node.kind == NodeKind::kSink && node.is_internal) {
    return std::ranges::any_of(plan.nodes, [&](const PlanNode& reader) {
      return reader.kind == NodeKind::kSource &&
             std::ranges::find_first_of(reader.topics, node.topics) != reader.topics.end() &&
             needs_text(plan, reader);
    });
  }
  return node.stores.empty() && std::ranges::any_of(node.children, [&](NodeId id) {
           return needs_text(plan, plan.nodes[id]);
         });
}

// As RecordProbe. Each copy has a row of its own.
class PackedProbe {
 public:
  explicit PackedProbe(const PlanNode& source)
      : type_(source.input.row_type), time_(source.factory->timestamp_extractor()) {}

  Result<ExactTime> operator()(const RecordView& record, const TopicPartition& /*partition*/,
                               const SerdeEnvironment* /*serdes*/) {
    if (row_.use_count() != 1) {
      row_.reset(type_.create(), type_.destroy);
    }
    unpack_row(record.value.view(), *type_.shape, type_.row_in(row_.get()));
    try {
      return time_ ? time_.time_of(nullptr, row_.get(), {}) : ExactTime{record.timestamp};
    } catch (...) {
      return current_function_error();
    }
  }

 private:
  RowType type_;
  TimestampExtractor time_;
  std::shared_ptr<void> row_;
};

}  // namespace

std::optional<Topology> with_packed_rows(const Topology& topology, const std::string& input) {
  auto plan = std::make_shared<Plan>(topology.plan());
  const auto uses_input = [&input](const PlanNode& node) {
    return std::ranges::count(node.topics, input) > 0 ||
           (node.kind == NodeKind::kSink && node.topics.empty());
  };
  if (std::ranges::count_if(plan->nodes, uses_input) != 1 ||
      std::ranges::count(plan->global_tables, input, &PlanGlobalTable::topic) > 0) {
    return std::nullopt;
  }
  PlanNode& source = *std::ranges::find_if(plan->nodes, uses_input);
  if (source.topics.size() != 1 || source.input.row_type.shape == nullptr ||
      !can_pack(*source.input.row_type.shape) || source.factory->timestamp_extractor().takes_key ||
      needs_text(*plan, source)) {
    return std::nullopt;
  }
  source.input.has_packed_rows = true;
  source.input.probe = PackedProbe(source);
  return Topology(std::move(plan));
}

}  // namespace weir::internal
