#pragma once

#include "apps/lib/report/finding.h"
#include "apps/lib/report/log_access.h"
#include "apps/lib/report/topic_usage.h"

#include <algorithm>
#include <vector>

// The findings that follow from one reading of a log.

namespace weir::report {

using UsageByNode = log::LogSurvey::ByNode<log::ServerUsage>;

// What is known to be down.
struct Outage {
  std::vector<std::int32_t> nodes = {};  // fenced, or without an answer
  bool lacks_controller = false;

  static Outage of(const log::ClusterState& cluster);
  bool has(std::int32_t node) const { return std::ranges::count(nodes, node) > 0; }
  bool has_leader_of(const log::PartitionState& state) const { return has(state.leader); }
};

// A check that could not be made.
Finding not_checked(const std::string& what, const std::string& why);

// The controller and the nodes.
void find_node_problems(const log::ClusterState& cluster, std::vector<Finding>& findings);
// Disks, tiered storage and producers. `states` is sorted.
void find_usage_problems(const UsageByNode& usage, std::span<const log::PartitionState> states,
                         const Visibility& visibility, std::vector<Finding>& findings);
// Replication, and partitions whose high watermarks, `ends`, cannot be read. `ends` may be empty.
void find_topic_problems(TopicPartitions topic, std::span<const Result<Offset>> ends,
                         const Outage& outage, std::vector<Finding>& findings);

// The lines of ServerUsage::tiering_problems, as far as the reader may see them.
std::vector<std::string> tiering_problems(const log::ServerUsage& usage,
                                          const Visibility& visibility);

}  // namespace weir::report
