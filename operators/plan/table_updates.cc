#include "operators/plan/table_updates.h"

#include "operators/plan/graph.h"
#include "operators/plan/record_path.h"

#include <weir/operators/internal/window_node.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

bool emits_final_rows(const PlanNode& node) {
  return node.op == Operator::kFinalSuppress ||
         (node.windows != nullptr && node.windows->emit == Emit::kOnClose);
}

// The nodes whose records each cause one of this node.
std::vector<NodeId> causes_of(const Plan& plan, NodeId id) {
  return emits_final_rows(plan.nodes[id]) ? std::vector<NodeId>()
                                          : upstream(plan, id, kAcrossTasks, emits_final_rows);
}

// Whether the updates of a table reach the node as a stream. A keyed function in between can
// compare them with its state, and emits events of its own.
bool receives_updates(const Plan& plan, NodeId id) {
  const auto ends = [](const PlanNode& node) {
    return node.op == Operator::kToStream || node.traits.takes_events ||
           node.op == Operator::kKeyedFunction;
  };
  return any_node(plan, upstream(plan, id, kAcrossTasks, ends), [&](const PlanNode& node) {
    return node.op == Operator::kToStream && !node.table.changes_are_events &&
           !has_final_rows(plan, node.parents.front());
  });
}

// Whether an operator behind the stream of a table's changes depends on each of them.
bool needs_every_update(const Plan& plan, NodeId stream) {
  const auto keeps_last = [](const PlanNode& node) {
    return node.op == Operator::kTable || node.traits.takes_events;
  };
  const bool are_events = plan.nodes[stream].table.changes_are_events;
  return any_node(plan, downstream(plan, stream, kAcrossTasks, keeps_last),
                  [are_events](const PlanNode& node) {
                    return node.traits.inspects_records || (node.traits.takes_events && are_events);
                  });
}

}  // namespace

bool reads_partial_aggregates(const Plan& plan, const PlanNode& node) {
  return std::ranges::any_of(plan.repartition_topics, [&](const RepartitionTopic& topic) {
    return topic.ends.merges_records && node.topics == std::vector{topic.name};
  });
}

// NOLINTNEXTLINE(misc-no-recursion): parents form no cycle.
bool has_final_rows(const Plan& plan, NodeId table) {
  const PlanNode& node = plan.nodes[table];
  return emits_final_rows(node) ||
         (node.op != Operator::kTable && !node.traits.takes_events && !node.parents.empty() &&
          std::ranges::all_of(node.parents, [&](NodeId id) { return has_final_rows(plan, id); }));
}

bool may_merge_updates(const Plan& plan, NodeId id) {
  return std::ranges::any_of(causes_of(plan, id), [&](NodeId cause) {
    const PlanNode& node = plan.nodes[cause];
    return (reads_partial_aggregates(plan, node) && !node.table.merges_no_updates) ||
           (node.traits.caches_updates && !node.stores.empty() && !node.table.bypasses_cache &&
            !node.table.is_versioned && !has_final_rows(plan, cause));
  });
}

void bypass_caches_before(Plan& plan, NodeId id) {
  for (const NodeId cause : causes_of(plan, id)) {
    PlanNode& node = plan.nodes[cause];
    if (emits_final_rows(node)) {
      continue;
    }
    node.table.bypasses_cache = node.table.merges_no_updates = true;
    // Even a count has other updates in another order.
    if (node.op == Operator::kAggregate || node.op == Operator::kTableAggregate) {
      node.traits.order = OrderUse::kAlways;
    }
  }
}

void bypass_caches_before_inspections(Plan& plan) {
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    if (plan.nodes[id].op == Operator::kToStream && may_merge_updates(plan, id) &&
        needs_every_update(plan, id)) {
      bypass_caches_before(plan, id);
    }
  }
}

Status refuse_updates_as_events(const Plan& plan) {
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    if (plan.nodes[id].traits.takes_events && receives_updates(plan, id)) {
      return Error(
          Errc::kInvalidConfig,
          fmt::format("{} would take each update of a table as a new event, so its results "
                      "would include outdated values. For the current rows, call "
                      "group_by(), join() or top() on the table itself; for every update, "
                      "write to_stream(weir::kUpdatesAsEvents)",
                      operator_text(plan.nodes[id])));
    }
  }
  return {};
}

// A lookup reads a store, which is ahead of its own cache. So does the expiry of rows.
void bypass_caches_before_timed_readers(Plan& plan) {
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    const PlanNode& node = plan.nodes[id];
    const auto is_timed_reader = [&](const PlanNode& other) {
      const std::vector<std::string>& read =
          other.op == Operator::kExpiry ? other.stores : other.read_stores;
      return (other.op == Operator::kExpiry || other.op == Operator::kTableLookup) &&
             std::ranges::find_first_of(read, node.stores) != read.end();
    };
    if (node.op == Operator::kRateLimit ||
        (node.op != Operator::kExpiry && std::ranges::any_of(plan.nodes, is_timed_reader))) {
      for (const NodeId parent : node.parents) {
        bypass_caches_before(plan, parent);
      }
    }
  }
}

}  // namespace weir::internal
