#include "operators/plan/time_plan.h"

#include <weir/operators/internal/window_node.h>

#include <algorithm>
#include <string>

namespace weir::internal {
namespace {

class TimingSearch {
 public:
  TimingSearch(const Plan& plan, std::int64_t topic_lag_ms)
      : plan_(plan),
        topic_lag_ms_(topic_lag_ms),
        timings_(plan.nodes.size()),
        is_visited_(plan.nodes.size()) {}

  std::vector<NodeTiming> run() {
    for (NodeId id = 0; id < plan_.nodes.size(); ++id) {
      visit(id);
    }
    return timings_;
  }

 private:
  static bool intersect(const std::vector<std::string>& a, const std::vector<std::string>& b) {
    return std::ranges::find_first_of(a, b) != a.end();
  }
  // Whether `node` must also wait for the input of `other`: they are the sides of a join, or
  // inputs of a cogroup that close their windows together.
  static bool shares_time(const PlanNode& node, const PlanNode& other) {
    if (node.windows != nullptr) {
      return node.windows->clock == WindowClock::kShared && other.windows != nullptr &&
             intersect(node.stores, other.stores);
    }
    return node.withholds_results() &&
           (intersect(node.stores, other.stores) || intersect(node.read_stores, other.stores));
  }

  // In a cycle, the search stops at the first node that it reaches twice.
  void visit(NodeId id) {
    if (is_visited_[id]) {
      return;
    }
    is_visited_[id] = true;
    const PlanNode& node = plan_.nodes[id];
    for (NodeId other_id = 0; other_id < plan_.nodes.size(); ++other_id) {
      const PlanNode& other = plan_.nodes[other_id];
      if (node.kind == NodeKind::kSource && other.kind == NodeKind::kSink &&
          intersect(node.topics, other.topics)) {
        follow(id, other_id, {1, topic_lag_ms_});
      }
      if (other_id == id || shares_time(node, other)) {
        follow_parents(id, other);
      }
    }
  }

  // The clock of lanes closes a stage later, when they have set their timers for the last results.
  void follow_parents(NodeId id, const PlanNode& of) {
    const std::uint32_t stages = of.op == Operator::kLaneClock ? 1 : 0;
    for (const NodeId parent : of.parents) {
      if (parent != id) {
        follow(id, parent, {stages, plan_.nodes[parent].traits.delay_ms});
      }
    }
  }

  void follow(NodeId id, NodeId upstream, NodeTiming edge) {
    visit(upstream);
    NodeTiming& timing = timings_[id];
    timing.stage = std::max(timing.stage, timings_[upstream].stage + edge.stage);
    timing.lag_ms = std::max(timing.lag_ms, add_or_max(timings_[upstream].lag_ms, edge.lag_ms));
  }

  const Plan& plan_;
  std::int64_t topic_lag_ms_;
  std::vector<NodeTiming> timings_;
  std::vector<bool> is_visited_;
};

}  // namespace

std::vector<NodeTiming> plan_timing(const Plan& plan, std::int64_t topic_lag_ms) {
  return TimingSearch(plan, topic_lag_ms).run();
}

std::uint32_t last_time_stage(const Plan& plan) {
  std::uint32_t last = 0;
  for (const NodeTiming& timing : plan_timing(plan)) {
    last = std::max(last, timing.stage);
  }
  return last;
}

}  // namespace weir::internal
