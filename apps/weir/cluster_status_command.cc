#include "apps/cli/bell.h"
#include "apps/cli/columns.h"
#include "apps/cli/escape.h"
#include "apps/cli/exit_codes.h"
#include "apps/cli/json_text.h"
#include "apps/weir/cluster_commands.h"
#include "apps/weir/commands.h"

#include <weir/runtime/clock.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>

namespace weir::cli {
namespace {

struct ClusterReport {
  struct Hosted {
    std::size_t replicas = 0;
    std::size_t leaders = 0;
  };

  log::ClusterState cluster;
  log::ClusterHealth health;
  std::optional<std::size_t> partitions;  // unknown if the node has not caught up
  std::map<std::int32_t, Hosted> hosted;  // has every node

  // A count that depends on the partitions, or `unknown`.
  std::string counted(std::size_t value, const char* unknown) const {
    return partitions ? std::to_string(value) : unknown;
  }
};

log::ClusterHealth health_of(log::ClusterState cluster, std::span<const log::PartitionState> states,
                             const ClusterStatusOptions& options) {
  std::erase_if(cluster.nodes, [&options](const log::NodeState& node) {
    return std::ranges::count(options.excluded_nodes, node.id) > 0;
  });
  log::ClusterHealth health = log::assess_health(cluster, states);
  if (cluster.controller < 0) {
    health.problems.emplace_back(
        "the nodes' logs say why there is no controller; if a majority of the voters' disks is "
        "lost, see `weir cluster recover --help`");
  }
  return health;
}

Result<ClusterReport> read_cluster_report(log::ClusterAdmin& admin,
                                          const ClusterStatusOptions& options) {
  ClusterReport found;
  WEIR_TRY_ASSIGN(found.cluster, admin.cluster());
  for (const log::NodeState& node : found.cluster.nodes) {
    found.hosted.try_emplace(node.id);
  }
  const Result<std::vector<log::PartitionState>> states = admin.partitions("");
  if (!states.ok()) {
    found.health = health_of(found.cluster, {}, options);
    found.health.problems.push_back(states.error().message());
    return found;
  }
  found.health = health_of(found.cluster, *states, options);
  found.partitions = states->size();
  for (const log::PartitionState& state : *states) {
    ++found.hosted[state.leader].leaders;
    for (const std::int32_t node : state.replicas) {
      ++found.hosted[node].replicas;
    }
  }
  return found;
}

Result<ClusterReport> await_healthy_cluster(log::ClusterAdmin& admin,
                                            const ClusterStatusOptions& options) {
  const MonotonicTime end =
      system_clock().monotonic() + std::chrono::seconds(options.timeout_seconds);
  for (;;) {
    Result<ClusterReport> found = read_cluster_report(admin, options);
    const bool is_final =
        found.ok() ? found->health.problems.empty() : exit_code(found.error()) != kTimedOut;
    if (is_final || system_clock().monotonic() >= end) {
      return found;
    }
    Bell().wait(std::chrono::milliseconds(250));
  }
}

const char* quorum_role_name(const log::NodeState& node) {
  if (node.role == log::NodeState::Role::kUnknown) {
    return "unknown";
  }
  return node.role == log::NodeState::Role::kVoter ? "voter" : "observer";
}

const char* node_state_name(const log::NodeState& node) {
  if (node.is_reachable) {
    return *node.is_reachable ? "reachable" : "unreachable";
  }
  if (!node.is_broker()) {
    return "unregistered";
  }
  if (node.is_fenced) {
    return "fenced";
  }
  return node.problem.empty() ? "active" : "unconfirmed";
}

std::string cluster_json(const ClusterReport& found) {
  std::vector<std::string> nodes;
  for (const log::NodeState& node : found.cluster.nodes) {
    const ClusterReport::Hosted& hosted = found.hosted.at(node.id);
    nodes.push_back(fmt::format(
        R"({{"id":{},"address":{},"rack":{},"role":"{}","state":"{}","metadataLag":{},"replicas":{},"leaders":{}}})",
        node.id, node.is_broker() ? json_string(node.address) : "null",
        node.rack.empty() ? "null" : json_string(node.rack), quorum_role_name(node),
        node_state_name(node), node.metadata_lag ? std::to_string(*node.metadata_lag) : "null",
        found.counted(hosted.replicas, "null"), found.counted(hosted.leaders, "null")));
  }
  const log::ClusterHealth& health = found.health;
  std::vector<std::string> problems;
  problems.reserve(health.problems.size());
  for (const std::string& problem : health.problems) {
    problems.push_back(json_string(problem));
  }
  const auto number = [&](std::int32_t value) {
    return found.cluster.controller < 0 ? "null" : std::to_string(value);
  };
  return fmt::format(
      R"({{"clusterId":{},"controller":{},"controllerEpoch":{},"healthy":{},"problems":[{}],"nodes":[{}],)"
      R"("partitions":{},"underReplicated":{},"underMinIsr":{},"offline":{},"unreplicated":{},"reassigning":{}}})",
      json_string(found.cluster.cluster_id), number(found.cluster.controller),
      number(found.cluster.controller_epoch), problems.empty(), fmt::join(problems, ","),
      fmt::join(nodes, ","), found.counted(found.partitions.value_or(0), "null"),
      found.counted(health.under_replicated, "null"), found.counted(health.under_min_isr, "null"),
      found.counted(health.offline, "null"), found.counted(health.unreplicated, "null"),
      found.counted(health.reassigning, "null"));
}

void print_cluster(const ClusterReport& found, Output& out) {
  const log::ClusterState& cluster = found.cluster;
  const log::ClusterHealth& health = found.health;
  out.line(fmt::format("Cluster: {}\tController: {}\n", escaped(cluster.cluster_id),
                       cluster.controller < 0 ? "none"
                                              : fmt::format("{}\tEpoch: {}", cluster.controller,
                                                            cluster.controller_epoch)));
  Columns table(
      {"NODE", "ADDRESS", "RACK", "ROLE", "STATE", "METADATA-LAG", "REPLICAS", "LEADERS"});
  for (const log::NodeState& node : cluster.nodes) {
    const ClusterReport::Hosted& hosted = found.hosted.at(node.id);
    table.add({std::to_string(node.id), node.address, node.rack, quorum_role_name(node),
               node_state_name(node), node.metadata_lag ? std::to_string(*node.metadata_lag) : "",
               found.counted(hosted.replicas, ""), found.counted(hosted.leaders, "")});
  }
  table.print(out);
  out.line("");
  if (found.partitions) {
    out.line(
        fmt::format("Partitions: {}\tUnderReplicated: {}\tUnderMinIsr: {}\tOffline: "
                    "{}\tUnreplicated: {}\tReassigning: {}",
                    *found.partitions, health.under_replicated, health.under_min_isr,
                    health.offline, health.unreplicated, health.reassigning));
  }
  out.line(health.problems.empty() ? "The cluster is healthy." : "The cluster is not healthy:");
  for (const std::string& problem : health.problems) {
    out.line(fmt::format("  {}", escaped(problem)));
  }
  if (cluster.controller < 0) {
    out.line(
        "Without a controller, this is one node's view and does not show which disks have the "
        "data. "
        "Do not wipe a disk because of it.");
  }
}

}  // namespace

int cluster_status(const CommonOptions& common, const ClusterStatusOptions& options) {
  return with_cluster(common, [&](log::ClusterAdmin& admin) -> Result<int> {
    WEIR_TRY_ASSIGN(const ClusterReport found, options.wait ? await_healthy_cluster(admin, options)
                                                            : read_cluster_report(admin, options));
    Output out;
    if (common.format == Format::kJson) {
      out.line(cluster_json(found));
    } else {
      print_cluster(found, out);
    }
    const bool is_healthy = found.health.problems.empty();
    if (options.wait && !is_healthy) {
      return Error(Errc::kTimedOut,
                   fmt::format("the cluster is not healthy after {} s: {}", options.timeout_seconds,
                               found.health.problems.front()));
    }
    return int{is_healthy || !options.check ? kOk : kRuntimeFailure};
  });
}

}  // namespace weir::cli
