#pragma once

#include "apps/lib/report/cluster_findings.h"
#include "apps/lib/report/json.h"

#include <weir/log/cluster_admin.h>

#include <map>
#include <optional>
#include <span>
#include <vector>

namespace weir::report {

struct ClusterReport {
  struct Hosted {
    std::size_t replicas = 0;
    std::size_t leaders = 0;
  };

  log::ClusterState cluster;
  log::ClusterHealth health;              // for its counts
  std::vector<Finding> findings;          // ranked
  std::optional<std::size_t> partitions;  // unknown if the node has not caught up
  std::map<std::int32_t, Hosted> hosted;  // has every node

  // The texts of the findings that make the cluster unhealthy.
  std::vector<std::string> problems() const;
  // A count that depends on the partitions.
  std::optional<std::size_t> if_counted(std::size_t value) const {
    return partitions ? std::optional(value) : std::nullopt;
  }
};

// Whether a cluster with this finding is not healthy. One that is being reassigned or restarted is
// not, and one whose disks still have some space is.
bool makes_unhealthy(const Finding& finding);

// The findings leave out the problems of `excluded_nodes`.
ClusterReport summarize_cluster(log::ClusterState cluster,
                                const Result<std::vector<log::PartitionState>>& states,
                                UsageByNode usage, const Visibility& visibility,
                                std::span<const std::int32_t> excluded_nodes);
Result<ClusterReport> read_cluster_report(log::ClusterAdmin& admin, log::LogSurvey& survey,
                                          std::span<const std::int32_t> excluded_nodes);
Json cluster_json(const ClusterReport& found);

const char* quorum_role_name(const log::NodeState& node);
const char* node_state_name(const log::NodeState& node);

// The worst comes first.
enum class PartitionHealth {
  kOffline,
  kUnderMinIsr,
  kAtMinIsr,  // and it has lost a replica
  kUnderReplicated,
  kReassigning,
  kOnline,
  kUnknown,
};
PartitionHealth partition_health(const log::PartitionState& state);
const char* partition_health_name(PartitionHealth health);
// Replaces that name if the partition has a leader that does not serve it.
inline constexpr const char* kUnreadableState = "unreadable";

// The leader and the sets of replicas.
Json replication_json(const log::PartitionState& state);

}  // namespace weir::report
