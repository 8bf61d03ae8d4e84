#include "operators/plan/tombstone_routes.h"

#include "operators/plan/graph.h"

#include <algorithm>

namespace weir::internal {
namespace {

bool stops_tombstones(const PlanNode& node) {
  switch (node.op) {
    case Operator::kSource:
    case Operator::kSink:
    case Operator::kPass:
    case Operator::kMerge:
    case Operator::kPartitionClaim:
    case Operator::kFilter:
    case Operator::kMapValues:
    case Operator::kFlatMapValues:
    case Operator::kForEach:
    case Operator::kTableLookup:
    case Operator::kGlobalLookup:
      return !node.stores.empty();
    default:
      return true;
  }
}

bool holds_table(const PlanNode& node) {
  return node.op == Operator::kTable || node.output.writes_table;
}

}  // namespace

std::vector<NodeId> tombstone_receivers(const Plan& plan, NodeId from) {
  const PlanNode& origin = plan.nodes[from];
  // A join with a buffer would let the tombstone overtake the records of its key.
  if (origin.op != Operator::kToStream && stops_tombstones(origin)) {
    return {};
  }
  std::vector<NodeId> nodes = downstream(plan, from, kWithinTask, stops_tombstones);
  std::erase_if(nodes, [&](NodeId id) {
    const PlanNode& node = plan.nodes[id];
    return id == from ||
           !(node.kind == NodeKind::kSink
                 ? any_node(plan, downstream(plan, id, kAcrossTopics, stops_tombstones),
                            holds_table)
                 : holds_table(node));
  });
  return nodes;
}

}  // namespace weir::internal
