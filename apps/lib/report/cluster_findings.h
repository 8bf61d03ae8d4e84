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
  std::vector<std::int32_t> restarting = {};  // after a controlled shutdown; they may be up again

  static Outage of(const log::ClusterState& cluster);
  bool has(std::int32_t node) const { return std::ranges::count(nodes, node) > 0; }
  bool has_leader_of(const log::PartitionState& state) const { return has(state.leader); }
};

// The next step for something that could not be read.
inline constexpr const char* kUnknownAdvice =
    "If this persists and no other finding explains it, see the logs of the servers.";

// A check that could not be made. It is only a notice if the reader lacks a permission or the server
// a feature, because nothing has failed then.
Finding not_checked(const std::string& what, const Error& why);
// No server has told which topics exist.
Finding unreachable_finding(const Error& why);

// The controller, the nodes, their usage and the replication of all topics. `states` is sorted.
void find_cluster_problems(const Result<log::ClusterState>& cluster,
                           const Result<std::vector<log::PartitionState>>& states,
                           const UsageByNode& usage, const Visibility& visibility,
                           std::vector<Finding>& findings);
// The part of that about disks, tiered storage and producers.
void find_usage_problems(const UsageByNode& usage, std::span<const log::PartitionState> states,
                         const Visibility& visibility, std::vector<Finding>& findings);
// Partitions whose leader answers, but whose high watermarks, `ends`, cannot be read.
void find_unreadable_partitions(TopicPartitions topic, std::span<const Result<Offset>> ends,
                                const Outage& outage, std::vector<Finding>& findings);

// The lines of ServerUsage::tiering_problems, as far as the reader may see them.
std::vector<std::string> tiering_problems(const log::ServerUsage& usage,
                                          const Visibility& visibility);

}  // namespace weir::report
