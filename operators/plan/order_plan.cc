#include "operators/plan/order_plan.h"

#include "operators/plan/graph.h"
#include "operators/plan/release_plan.h"
#include "operators/plan/table_updates.h"
#include "operators/plan/tie_ranks.h"

#include <weir/operators/internal/column_list.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

bool uses_event_order(const PlanNode& node) {
  return node.traits.takes_events || node.withholds_results() || node.traits.changes_times;
}

// Joins, rankings and the aggregations of tables end the same in any order, and so does an
// aggregation that is known or declared to be commutative.
bool shows_order_of_ties(const Plan& plan, const PlanNode& node) {
  if (node.op != Operator::kAggregate && node.op != Operator::kWindow) {
    return node.depends_on_order() &&
           (node.traits.inspects_records || node.op == Operator::kTable ||
            node.op == Operator::kLimitedAggregate || node.op == Operator::kSource);
  }
  const PlanStore& store = plan.store(node.stores.front());
  return !node.factory->only_counts() && !store.has_paired_keys &&
         (store.columns == nullptr || store.columns->compares_times) &&
         !reads_partial_aggregates(plan, plan.nodes[node.parents.front()]);
}

class OrderPlanner {
 public:
  explicit OrderPlanner(const Plan& plan) : plan_(plan) {
    order_.parts.resize(plan.sub_topologies.size());
    order_.part_of.resize(plan.nodes.size());
    for (std::size_t part = 0; part < order_.parts.size(); ++part) {
      order_.parts[part].component = part;
      for (const NodeId id : plan.sub_topologies[part].nodes) {
        order_.part_of[id] = part;
      }
    }
  }

  OrderPlan run() {
    order_.ranks = tie_ranks(plan_);
    while (add_topics()) {
    }
    order_.branches = branch_ranks(plan_, order_.topics);
    connect_parts();
    find_reread_topics();
    plan_releases(plan_, order_);
    find_ties();
    for (std::size_t i = 0; i < order_.parts.size(); ++i) {
      OrderPlan::Part& part = order_.parts[i];
      add_upstream(i, part.upstream);
      part.uses_time = uses_time(i);
      part.converges = converges(i);
      part.shares_time = std::ranges::any_of(order_.parts, [&](const OrderPlan::Part& other) {
        return other.releases && other.component == part.component;
      });
    }
    return std::move(order_);
  }

 private:
  // The source nodes that read the repartition topic that the node writes.
  std::vector<NodeId> readers_of(NodeId id) const {
    return plan_.nodes[id].kind == NodeKind::kSink ? successors(plan_, id, kAcrossTasks)
                                                   : std::vector<NodeId>();
  }

  // Whether what sub-topology `from` writes reaches `to`. Lanes ask for their timers ahead of time,
  // so nothing waits for those requests.
  bool feeds(std::size_t from, std::size_t to) const {
    std::vector<std::size_t> found{from};
    for (std::size_t i = 0; i < found.size(); ++i) {
      const SubTopology& writer = plan_.sub_topologies[found[i]];
      for (const NodeId id : writer.nodes) {
        for (const NodeId source : readers_of(id)) {
          const bool is_request =
              writer.lanes.has_value() && carries_messages(plan_, plan_.nodes[id].topics.front());
          if (!is_request && std::ranges::count(found, order_.part_of[source]) == 0) {
            found.push_back(order_.part_of[source]);
          }
        }
      }
    }
    return std::ranges::count(found, to) > 0;
  }

  bool has_node(std::size_t part, const NodeTest& test) const {
    return any_node(plan_, plan_.sub_topologies[part].nodes, test);
  }

  bool uses_time(std::size_t part) const {
    const SubTopology& sub_topology = plan_.sub_topologies[part];
    const auto is_timed = [&](const std::string& store) {
      return plan_.store(store).schema.is_timed() || sub_topology.source_topics.size() > 1;
    };
    return order_.parts[part].releases || has_node(part, depends_on_time) ||
           has_node(part, [](const PlanNode& node) { return node.traits.changes_times; }) ||
           std::ranges::any_of(sub_topology.stores, is_timed);
  }

  bool converges(std::size_t part) const {
    bool follows_join = false;
    for (NodeId id = 0; id < plan_.nodes.size(); ++id) {
      const PlanNode& node = plan_.nodes[id];
      follows_join =
          follows_join || (node.input.follows_left_rows && feeds(order_.part_of[id], part));
      const bool joins_stream = !plan_.sub_topologies[order_.part_of[id]].table_topics.empty();
      if ((joins_stream || uses_event_order(node)) && feeds(part, order_.part_of[id])) {
        return false;
      }
    }
    return follows_join;
  }

  // A task merges all its inputs, so they are ordered together.
  bool wants_order(NodeId source) const {
    const std::size_t reader = order_.part_of[source];
    return order_.parts[reader].stamps || has_node(reader, &PlanNode::depends_on_order);
  }

  // Empty if the topic can be ordered.
  std::string obstacle(NodeId sink, NodeId source) const {
    if (feeds(order_.part_of[source], order_.part_of[sink])) {
      return "it leads back to the sub-topology that writes it; if a table is needed on both "
             "sides of it, give the later side a copy with to_stream().repartition().to_table(), "
             "and "
             "otherwise call repartition() on each branch before they rejoin";
    }
    return plan_.nodes[source].factory->timestamp_extractor()
               ? "its timestamps are extracted after the repartition"
               : "";
  }

  bool add_topics() {
    bool has_added = false;
    for (NodeId sink = 0; sink < plan_.nodes.size(); ++sink) {
      const std::vector<NodeId> sources = readers_of(sink);
      if (std::ranges::none_of(sources, [&](NodeId id) { return wants_order(id); })) {
        continue;
      }
      const std::string& topic = plan_.nodes[sink].topics.front();
      std::string reason;
      for (const NodeId source : sources) {
        reason = reason.empty() ? obstacle(sink, source) : reason;
      }
      if (reason.empty()) {
        has_added = order_.topics.insert(topic).second || has_added;
        order_.parts[order_.part_of[sink]].stamps = true;
      } else if (!carries_messages(plan_, topic)) {  // a foreign-key join converges in any order
        order_.unordered.emplace(topic, std::move(reason));
      }
    }
    return has_added;
  }

  void find_reread_topics() {
    for (NodeId sink = 0; sink < plan_.nodes.size(); ++sink) {
      const PlanNode& node = plan_.nodes[sink];
      if (node.kind != NodeKind::kSink || node.is_internal || node.topics.empty()) {
        continue;
      }
      if (std::ranges::any_of(successors(plan_, sink, kAcrossTopics),
                              [&](NodeId source) { return wants_order(source); })) {
        order_.unordered.emplace(node.topics.front(),
                                 "the application writes it with to() instead of repartition()");
      }
    }
  }

  // Only one task reads an input record. Lanes order the records of one stamp by their sessions.
  void find_ties() {
    const auto multiplies = [](const PlanNode& node) {
      return node.withholds_results() || node.traits.inspects_records ||
             node.traits.depends_on_task;
    };
    for (const std::string& topic : order_.topics) {
      const NodeId sink = topic_ends(plan_, topic, NodeKind::kSink).front();
      const std::size_t writer = order_.part_of[sink];
      if (plan_.sub_topologies[writer].lanes.has_value() ||
          (!order_.parts[writer].holds && !order_.parts[writer].releases) ||
          !any_node(plan_, upstream(plan_, sink, kAcrossTasks), multiplies)) {
        continue;
      }
      for (std::size_t i = 0; i < order_.parts.size(); ++i) {
        order_.parts[i].has_origins |= order_.parts[i].stamps && feeds(i, writer);
      }
      for (const NodeId id : downstream(plan_, readers_of(sink).front(), kWithinTask)) {
        if (shows_order_of_ties(plan_, plan_.nodes[id])) {
          order_.tie_users.emplace(topic, id);
        }
      }
    }
  }

  void connect_parts() {
    for (NodeId sink = 0; sink < plan_.nodes.size(); ++sink) {
      if (!order_.is_ordered_sink(plan_.nodes[sink])) {
        continue;
      }
      for (const NodeId source : readers_of(sink)) {
        // Lanes do not sort their input; they only pass its stamps on.
        const std::size_t reader = order_.part_of[source];
        if (!plan_.sub_topologies[reader].lanes.has_value() || order_.parts[reader].stamps) {
          connect(order_.parts[order_.part_of[sink]], reader);
        }
      }
    }
  }

  void connect(OrderPlan::Part& writer, std::size_t reader) {
    order_.parts[reader].holds = true;
    if (std::ranges::count(writer.readers, reader) == 0) {
      writer.readers.push_back(reader);
    }
    const std::size_t merged = order_.parts[reader].component;
    for (OrderPlan::Part& part : order_.parts) {
      part.component = part.component == merged ? writer.component : part.component;
    }
  }

  void add_upstream(std::size_t reader, std::vector<std::size_t>& found) const {
    for (std::size_t writer = 0; writer < order_.parts.size(); ++writer) {
      if (std::ranges::count(order_.parts[writer].readers, reader) > 0 &&
          std::ranges::count(found, writer) == 0) {
        add_upstream(writer, found);
        found.push_back(writer);
      }
    }
  }

  const Plan& plan_;
  OrderPlan order_;
};

}  // namespace

OrderPlan plan_order(const Plan& plan) {
  return OrderPlanner(plan).run();
}

}  // namespace weir::internal
