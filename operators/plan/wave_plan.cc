#include "operators/plan/wave_plan.h"

#include "operators/plan/graph.h"

#include <algorithm>
#include <set>
#include <utility>

namespace weir::internal {
namespace {

std::size_t sub_topology_of(const Plan& plan, NodeId id) {
  const auto found = std::ranges::find_if(
      plan.sub_topologies, [id](const SubTopology& part) { return contains(part.nodes, id); });
  return static_cast<std::size_t>(found - plan.sub_topologies.begin());
}

// Fills in the ends of the topic. Returns why its records must be stored; empty if they need not.
std::string find_ends(const Plan& plan, WavePlan::Topic& topic) {
  const std::vector<NodeId> sources = topic_ends(plan, topic.name, NodeKind::kSource);
  if (sources.size() != 1) {
    return "it does not have exactly one reader";
  }
  topic.reader = sub_topology_of(plan, sources.front());
  for (const NodeId sink : topic_ends(plan, topic.name, NodeKind::kSink)) {
    topic.writers.push_back(sub_topology_of(plan, sink));
    topic.combines_counts = plan.nodes[sink].choices.combines_counts;
  }
  const auto is_lanes = [&](std::size_t part) {
    return plan.sub_topologies[part].lanes.has_value();
  };
  if (is_lanes(topic.reader) || std::ranges::any_of(topic.writers, is_lanes)) {
    return "lanes read or write it, and they commit on their own";
  }
  if (std::ranges::count(topic.writers, topic.reader) > 0) {
    return "the same tasks write and read it";
  }
  return plan.nodes[sources.front()].factory->timestamp_extractor()
             ? "its timestamps are extracted after the repartition"
             : "";
}

void add_upstream(const Plan& plan, NodeId sink, std::vector<NodeId>& nodes) {
  std::set<NodeId> all(nodes.begin(), nodes.end());
  for (const NodeId id : upstream(plan, sink, kWithinTask)) {
    all.insert(id);
  }
  nodes.assign(all.begin(), all.end());
}

void add_topic(const Plan& plan, WavePlan::Topic topic, WavePlan& waves) {
  waves.parts[topic.reader].reads = true;
  for (const NodeId sink : topic_ends(plan, topic.name, NodeKind::kSink)) {
    WavePlan::Part& writer = waves.parts[sub_topology_of(plan, sink)];
    add_upstream(plan, sink, writer.before_any);
    if (topic.is_ordered) {
      add_upstream(plan, sink, writer.before_ordered);
    }
  }
  waves.topics.push_back(std::move(topic));
}

void add_groups(const OrderPlan& order, WavePlan& waves) {
  std::map<std::size_t, std::vector<std::size_t>> by_component;
  for (std::size_t part = 0; part < waves.parts.size(); ++part) {
    by_component[order.parts[part].component].push_back(part);
  }
  for (auto& [component, parts] : by_component) {
    const auto writes = [&](std::size_t part) { return !waves.parts[part].before_ordered.empty(); };
    if (std::ranges::none_of(parts, writes)) {
      continue;
    }
    std::ranges::stable_sort(parts, {},
                             [&](std::size_t part) { return order.parts[part].upstream.size(); });
    for (const std::size_t part : parts) {
      waves.parts[part].in_group = true;
    }
    waves.groups.push_back(std::move(parts));
  }
}

}  // namespace

WavePlan plan_waves(const Plan& plan, const OrderPlan* order) {
  WavePlan waves;
  waves.parts.resize(plan.sub_topologies.size());
  const OrderPlan by_arrival;
  const OrderPlan& ordering = order == nullptr ? by_arrival : *order;
  const auto component_of = [&](const std::string& topic) {
    const NodeId sink = topic_ends(plan, topic, NodeKind::kSink).front();
    return ordering.parts[ordering.part_of[sink]].component;
  };
  std::vector<WavePlan::Topic> candidates;
  std::map<std::size_t, std::string> stored_in;  // an ordered topic, by component
  for (const RepartitionTopic& planned : plan.repartition_topics) {
    WavePlan::Topic topic{planned.name, {}, 0, ordering.topics.contains(planned.name)};
    std::string reason = find_ends(plan, topic);
    if (reason.empty()) {
      candidates.push_back(std::move(topic));
      continue;
    }
    if (topic.is_ordered) {
      stored_in.emplace(component_of(topic.name), topic.name);
    }
    waves.stored.emplace(topic.name, std::move(reason));
  }
  for (WavePlan::Topic& topic : candidates) {
    const auto other =
        topic.is_ordered ? stored_in.find(component_of(topic.name)) : stored_in.end();
    if (other == stored_in.end()) {
      add_topic(plan, std::move(topic), waves);
    } else {
      waves.stored.emplace(topic.name, "its order depends on the stored topic " + other->second);
    }
  }
  if (order != nullptr) {
    add_groups(*order, waves);
  }
  return waves;
}

}  // namespace weir::internal
