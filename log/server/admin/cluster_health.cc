#include <weir/log/cluster_admin.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {

ClusterHealth assess_health(const ClusterState& cluster,
                            std::span<const PartitionState> partitions) {
  ClusterHealth health;
  if (cluster.controller < 0) {
    health.problems.push_back(cluster.quorum_problem);
  }
  for (const NodeState& node : cluster.nodes) {
    if (!node.is_reachable.value_or(true)) {
      health.problems.push_back(fmt::format("node {} is not reachable", node.id));
    } else if (node.is_fenced || (!node.is_broker() && !node.metadata_lag)) {
      // A dedicated Kafka controller is not a broker either, but it is never fenced.
      health.problems.push_back(
          fmt::format("node {} {}", node.id, node.is_broker() ? "is fenced" : "has not joined"));
    } else if (!node.problem.empty()) {
      health.problems.push_back(fmt::format("node {} {}", node.id, node.problem));
    }
  }
  const auto count = [&](bool (PartitionState::*is_counted)() const, const char* what) {
    const auto found = static_cast<std::size_t>(std::ranges::count_if(partitions, is_counted));
    if (found > 0) {
      health.problems.push_back(
          fmt::format("{} {} {}", found, found == 1 ? "partition is" : "partitions are", what));
    }
    return found;
  };
  health.offline = count(&PartitionState::is_offline, "offline");
  health.under_min_isr = count(&PartitionState::is_under_min_isr, "below min.insync.replicas");
  health.under_replicated = count(&PartitionState::is_under_replicated, "under-replicated");
  health.reassigning = count(&PartitionState::is_being_reassigned, "being reassigned");
  health.unreplicated = static_cast<std::size_t>(
      std::ranges::count(partitions, std::size_t{1}, &PartitionState::replication_factor));
  return health;
}

}  // namespace weir::log
