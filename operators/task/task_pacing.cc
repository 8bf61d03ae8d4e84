#include "operators/task/task.h"

#include <algorithm>
#include <chrono>
#include <set>

// The members of Task that bound the time between two commits.

namespace weir::internal {

// The commit interval is at most half of transaction.timeout.ms, and the work may begin at its end.
void Task::start_timer() {
  const std::int64_t limit_ms = std::max<std::int64_t>(parts_.commit_interval_ms / 2, 250);
  context_.timer().start(*parts_.clock, std::chrono::milliseconds(limit_ms));
}

// Results that only go to topics are never slow, and keep the whole cache.
void Task::pace_caches() {
  if (!parts_.cache_pacer) {
    return;
  }
  const Plan& plan = *parts_.plan;
  const std::vector<NodeId>& ids = plan.sub_topologies[parts_.id.sub_topology].nodes;
  std::set<NodeId> before_functions;
  for (std::size_t i = ids.size(); i-- > 0;) {
    const PlanNode& node = plan.nodes[ids[i]];
    const bool only_forwards =
        node.op == Operator::kToStream || (node.kind == NodeKind::kSink && !node.topics.empty());
    if (!only_forwards || before_functions.contains(ids[i])) {
      before_functions.insert(node.parents.begin(), node.parents.end());
    }
  }
  for (const Step& step : steps_) {
    for (StoreCache* cache : step.caches) {
      if (before_functions.contains(step.id)) {
        cache->set_pacer(parts_.cache_pacer(cache->store().options().name));
      }
    }
  }
}

}  // namespace weir::internal
