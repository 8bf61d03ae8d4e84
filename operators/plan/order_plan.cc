#include "operators/plan/order_plan.h"

#include <weir/operators/internal/erased.h>
#include <weir/operators/internal/window_plan.h>
#include <weir/operators/lanes.h>

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

bool is_window_node(const PlanNode& node) {
  return dynamic_cast<const WindowFactoryBase*>(node.factory.get()) != nullptr;
}

bool withholds_results(const PlanNode& node) {
  return node.factory->result_delay_ms() > 0;
}

// Whether a record that comes after newer ones may be lost.
bool depends_on_time(const PlanNode& node) {
  return is_window_node(node) || withholds_results(node) || !node.join_inputs.empty();
}

bool depends_on_order(const PlanNode& node) {
  if (node.order_use != OrderUse::kIfStateful) {
    return node.order_use == OrderUse::kProcessor;
  }
  const bool maps_table = dynamic_cast<const MappedTableFactory*>(node.factory.get()) != nullptr;
  return depends_on_time(node) ||
         (!maps_table && (!node.stores.empty() || node.deferred_store.has_value()));
}

bool may_change_timestamps(const PlanNode& node) {
  return node.order_use == OrderUse::kProcessor || node.kind == NodeKind::kLanes ||
         uses_processing_time(node.factory.get());
}

bool uses_event_order(const PlanNode& node) {
  return node.takes_events || is_window_node(node) || withholds_results(node) ||
         may_change_timestamps(node);
}

class OrderPlanner {
 public:
  explicit OrderPlanner(const Plan& plan) : plan_(plan), part_of_(plan.nodes.size()) {
    order_.parts.resize(plan.sub_topologies.size());
    order_.roles.resize(plan.nodes.size());
    for (std::size_t part = 0; part < order_.parts.size(); ++part) {
      order_.parts[part].component = part;
      for (const NodeId id : plan.sub_topologies[part].nodes) {
        part_of_[id] = part;
      }
    }
  }

  OrderPlan run() {
    rank_topics();
    while (add_topics()) {
    }
    connect_parts();
    find_reread_topics();
    for (NodeId id = 0; id < plan_.nodes.size(); ++id) {
      plan_release(id);
      follow_final_results(id);
      follow_all_inputs(id);
      follow_input_time(id);
      check_lanes(plan_.nodes[id]);
    }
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
  using NodeTest = bool (*)(const PlanNode&);

  void rank_topics() {
    std::set<std::string> tables;
    std::set<std::pair<bool, std::string>> sorted;
    for (const SubTopology& part : plan_.sub_topologies) {
      tables.insert(part.table_topics.begin(), part.table_topics.end());
    }
    for (const SubTopology& part : plan_.sub_topologies) {
      for (const std::string& topic : part.source_topics) {
        sorted.emplace(!tables.contains(topic), topic);
      }
    }
    for (const auto& [is_stream, topic] : sorted) {
      order_.ranks.emplace(topic, order_.ranks.size());
    }
  }

  std::vector<NodeId> sources_of(const std::string& topic) const {
    std::vector<NodeId> sources;
    for (NodeId id = 0; id < plan_.nodes.size(); ++id) {
      const PlanNode& node = plan_.nodes[id];
      if (node.kind == NodeKind::kSource && std::ranges::count(node.topics, topic) > 0) {
        sources.push_back(id);
      }
    }
    return sources;
  }

  // The source nodes that read the repartition topic that `sink` writes.
  std::vector<NodeId> readers_of(const PlanNode& sink) const {
    return sink.kind == NodeKind::kSink && sink.is_internal ? sources_of(sink.topics.front())
                                                            : std::vector<NodeId>();
  }

  // `from` and all nodes downstream of it, across repartition topics.
  std::set<NodeId> downstream_of(NodeId from) const {
    std::set<NodeId> found{from};
    for (std::vector<NodeId> open{from}; !open.empty();) {
      const PlanNode& node = plan_.nodes[open.back()];
      open.pop_back();
      for (const NodeId next : node.kind == NodeKind::kSink ? readers_of(node) : node.children) {
        if (found.insert(next).second) {
          open.push_back(next);
        }
      }
    }
    return found;
  }

  bool leads_to(NodeId from, NodeTest test) const {
    return std::ranges::any_of(downstream_of(from),
                               [&](NodeId id) { return test(plan_.nodes[id]); });
  }

  // Whether what sub-topology `from` writes reaches `to`.
  bool feeds(std::size_t from, std::size_t to) const {
    std::vector<std::size_t> found{from};
    for (std::size_t i = 0; i < found.size(); ++i) {
      for (const NodeId id : plan_.sub_topologies[found[i]].nodes) {
        for (const NodeId source : readers_of(plan_.nodes[id])) {
          if (std::ranges::count(found, part_of_[source]) == 0) {
            found.push_back(part_of_[source]);
          }
        }
      }
    }
    return std::ranges::count(found, to) > 0;
  }

  bool has_node(std::size_t part, NodeTest test) const {
    return std::ranges::any_of(plan_.sub_topologies[part].nodes,
                               [&](NodeId id) { return test(plan_.nodes[id]); });
  }

  bool uses_time(std::size_t part) const {
    const SubTopology& sub_topology = plan_.sub_topologies[part];
    const auto is_timed = [&](const std::string& store) {
      return plan_.store(store).schema.is_timed() || sub_topology.source_topics.size() > 1;
    };
    return has_node(part, depends_on_time) || has_node(part, may_change_timestamps) ||
           std::ranges::any_of(sub_topology.stores, is_timed);
  }

  bool converges(std::size_t part) const {
    bool follows_join = false;
    for (NodeId id = 0; id < plan_.nodes.size(); ++id) {
      const PlanNode& node = plan_.nodes[id];
      follows_join = follows_join || (node.follows_left_rows && feeds(part_of_[id], part));
      const bool joins_stream = !plan_.sub_topologies[part_of_[id]].table_topics.empty();
      if ((joins_stream || uses_event_order(node)) && feeds(part, part_of_[id])) {
        return false;
      }
    }
    return follows_join;
  }

  // A task merges all its inputs, so they are ordered together. A session that is retried holds
  // time back, which is accepted only where records would otherwise be lost.
  bool wants_order(NodeId sink, NodeId source) const {
    const std::size_t reader = part_of_[source];
    if (plan_.sub_topologies[part_of_[sink]].lanes.has_value()) {
      return has_node(reader, depends_on_time) || leads_to(source, depends_on_time);
    }
    return order_.parts[reader].stamps || has_node(reader, depends_on_order);
  }

  // Empty if the topic can be ordered.
  std::string obstacle(NodeId sink, NodeId source) const {
    if (feeds(part_of_[source], part_of_[sink])) {
      return "it leads back to the sub-topology that writes it";
    }
    return plan_.nodes[source].factory->timestamp_extractor()
               ? "its timestamps are extracted after the repartition"
               : "";
  }

  bool add_topics() {
    bool has_added = false;
    for (NodeId sink = 0; sink < plan_.nodes.size(); ++sink) {
      const std::vector<NodeId> sources = readers_of(plan_.nodes[sink]);
      if (std::ranges::none_of(sources, [&](NodeId id) { return wants_order(sink, id); })) {
        continue;
      }
      const std::string& topic = plan_.nodes[sink].topics.front();
      std::string reason;
      for (const NodeId source : sources) {
        reason = reason.empty() ? obstacle(sink, source) : reason;
      }
      if (reason.empty()) {
        has_added = order_.topics.insert(topic).second || has_added;
        order_.parts[part_of_[sink]].stamps = true;
      } else if (topic.ends_with("-repartition")) {  // foreign-key joins converge in any order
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
      if (std::ranges::any_of(sources_of(node.topics.front()),
                              [&](NodeId source) { return wants_order(sink, source); })) {
        order_.unordered.emplace(node.topics.front(),
                                 "the application writes it with to() instead of repartition()");
      }
    }
  }

  bool is_ordered_sink(const PlanNode& node) const {
    return node.kind == NodeKind::kSink && node.is_internal &&
           order_.topics.contains(node.topics.front());
  }

  void connect_parts() {
    for (NodeId sink = 0; sink < plan_.nodes.size(); ++sink) {
      if (!is_ordered_sink(plan_.nodes[sink])) {
        continue;
      }
      for (const NodeId source : readers_of(plan_.nodes[sink])) {
        // Lanes do not sort their input; they only pass its stamps on.
        const std::size_t reader = part_of_[source];
        if (!plan_.sub_topologies[reader].lanes.has_value() || order_.parts[reader].stamps) {
          connect(order_.parts[part_of_[sink]], reader);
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

  // The results of a processor's timers are put in order for every reader, not only for windows.
  bool must_release(NodeId id) const {
    const bool has_timers = plan_.nodes[id].order_use == OrderUse::kProcessor;
    return withholds_results(plan_.nodes[id]) &&
           std::ranges::any_of(downstream_of(id), [&](NodeId sink) {
             return part_of_[sink] == part_of_[id] && is_ordered_sink(plan_.nodes[sink]) &&
                    (has_timers || leads_to(sink, depends_on_time));
           });
  }

  // Stamps say nothing about the timestamps that a user's code has chosen.
  void plan_release(NodeId id) {
    if (!must_release(id)) {
      return;
    }
    for (NodeId other = 0; other < plan_.nodes.size(); ++other) {
      if (other != id && may_change_timestamps(plan_.nodes[other]) &&
          downstream_of(other).contains(id)) {
        order_.inexact.emplace(
            plan_.nodes[id].name,
            "it follows '" + plan_.nodes[other].name +
                "', which may change timestamps, so a quiet task releases its results only at its "
                "next record; give the next window or join a grace period that covers this");
        return;
      }
    }
    order_.parts[part_of_[id]].releases = true;
    follow_stamps(id);
  }

  void check_lanes(const PlanNode& node) {
    if (node.lanes != nullptr && !node.lanes->state_serde.empty() && !node.lanes->has_timers &&
        plan_.is_repartition_topic(plan_.nodes[node.parents.front()].topics.front())) {
      order_.inexact.emplace(
          node.name,
          "lanes update their state in order of arrival after a repartition; "
          "key the input by session if the order of different input keys matters");
    }
  }

  // A window over final results closes once the stamps have passed it, not at the next results.
  void follow_final_results(NodeId id) {
    if (!order_.parts[part_of_[id]].holds || !reads_final_results(plan_, id)) {
      return;
    }
    for (NodeId other = 0; other < id; ++other) {
      if (may_change_timestamps(plan_.nodes[other]) && downstream_of(other).contains(id)) {
        return;
      }
    }
    order_.parts[part_of_[id]].releases = true;
    follow_stamps(id);
  }

  // The timers of a keyed function and in_time_order() follow the time of all input partitions. Keyed
  // functions upstream are assumed to keep timestamps; a timer that fires early because one does not is reported.
  void follow_all_inputs(NodeId id) {
    const PlanNode& node = plan_.nodes[id];
    if (!(node.is_keyed_function || node.orders_records) || !withholds_results(node) ||
        !order_.parts[part_of_[id]].holds) {
      return;
    }
    for (NodeId other = 0; other < id; ++other) {
      const PlanNode& upstream = plan_.nodes[other];
      if (may_change_timestamps(upstream) && !upstream.is_keyed_function &&
          downstream_of(other).contains(id)) {
        order_.inexact.emplace(
            node.name, "it follows '" + upstream.name + "', which may change timestamps, so " +
                           (node.orders_records ? "it releases records" : "its timers fire") +
                           " only at the next record of their own partition; weir.idle.advance.ms "
                           "lets that happen without one");
        return;
      }
    }
    order_.inexact.erase(node.name);
    order_.parts[part_of_[id]].releases = true;
    follow_stamps(id);
  }

  // After a repartition, a quiet key's final results are released when the input has passed them.
  void follow_input_time(NodeId id) {
    const PlanNode& node = plan_.nodes[id];
    OrderPlan::Part& part = order_.parts[part_of_[id]];
    if (part.holds && withholds_results(node) && !node.limits_rate && may_follow_stamps(id)) {
      part.releases = true;
      follow_stamps(id);
    }
  }

  // Whether the stamps are the time of the input of the node, and of the windows that close with it.
  // Where they may be ahead of it, following them would make its records late.
  bool may_follow_stamps(NodeId id) const {
    const PlanNode& node = plan_.nodes[id];
    const bool has_time = is_window_node(node) || withholds_results(node);
    for (NodeId other_id = 0; has_time && other_id < plan_.nodes.size(); ++other_id) {
      const PlanNode& other = plan_.nodes[other_id];
      const bool sets_stamps =
          other.kind == NodeKind::kSource && !other.is_internal && !other.loads_first &&
          order_.parts[part_of_[other_id]].component == order_.parts[part_of_[id]].component;
      if (downstream_of(other_id).contains(id)
              ? may_change_timestamps(other) || forwards_cached_updates(other)
              : sets_stamps) {
        return false;
      }
    }
    return std::ranges::all_of(
        node.parents, [&](NodeId parent) { return parent >= id || may_follow_stamps(parent); });
  }

  // They leave the record cache at a commit, with the stamp of a later record.
  bool forwards_cached_updates(const PlanNode& node) const {
    return node.forwards_changes && !withholds_results(plan_.nodes[node.parents.front()]);
  }

  // The windows that feed a suppress must close with it.
  void follow_stamps(NodeId id) {
    const PlanNode& node = plan_.nodes[id];
    order_.roles[id] = is_window_node(node) || withholds_results(node) ? ReleaseRole::kFollowsStamps
                                                                       : ReleaseRole::kFeeds;
    for (const NodeId parent : node.parents) {
      if (parent < id) {
        follow_stamps(parent);
      }
    }
  }

  const Plan& plan_;
  std::vector<std::size_t> part_of_;  // by NodeId
  OrderPlan order_;
};

}  // namespace

OrderPlan plan_order(const Plan& plan) {
  return OrderPlanner(plan).run();
}

}  // namespace weir::internal
