#include "apps/cli/bell.h"
#include "apps/cli/columns.h"
#include "apps/cli/escape.h"
#include "apps/cli/exit_codes.h"
#include "apps/lib/report/cluster_report.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/cluster_commands.h"
#include "apps/weir/commands.h"

#include <weir/runtime/clock.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

using report::ClusterReport;

Result<ClusterReport> await_healthy_cluster(log::ClusterAdmin& admin,
                                            const ClusterStatusOptions& options) {
  const MonotonicTime end =
      system_clock().monotonic() + std::chrono::seconds(options.timeout_seconds);
  for (;;) {
    Result<ClusterReport> found = report::read_cluster_report(admin, options.excluded_nodes);
    const bool is_final =
        found.ok() ? found->health.problems.empty() : exit_code(found.error()) != kTimedOut;
    if (is_final || system_clock().monotonic() >= end) {
      return found;
    }
    Bell().wait(std::chrono::milliseconds(250));
  }
}

void print_cluster(const ClusterReport& found, Output& out) {
  const log::ClusterState& cluster = found.cluster;
  const log::ClusterHealth& health = found.health;
  out.line(fmt::format("Cluster: {}\tController: {}\n", escaped(cluster.cluster_id),
                       cluster.controller < 0 ? "none"
                                              : fmt::format("{}\tEpoch: {}", cluster.controller,
                                                            cluster.controller_epoch)));
  const auto counted = [&](std::size_t value) {
    return found.partitions ? std::to_string(value) : "";
  };
  Columns table(
      {"NODE", "ADDRESS", "RACK", "ROLE", "STATE", "METADATA-LAG", "REPLICAS", "LEADERS"});
  for (const log::NodeState& node : cluster.nodes) {
    const ClusterReport::Hosted& hosted = found.hosted.at(node.id);
    table.add({std::to_string(node.id), node.address, node.rack, report::quorum_role_name(node),
               report::node_state_name(node),
               node.metadata_lag ? std::to_string(*node.metadata_lag) : "",
               counted(hosted.replicas), counted(hosted.leaders)});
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
  if (health.unreplicated > 0 && cluster.nodes.size() > 1) {
    out.line(fmt::format(
        "Warning: {} only one replica and would be lost with a node's disk. To replicate, run: "
        "weir cluster rebalance --replication-factor {} --execute",
        health.unreplicated == 1 ? "1 partition has"
                                 : fmt::format("{} partitions have", health.unreplicated),
        std::min<std::size_t>(cluster.nodes.size(), 3)));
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
    WEIR_TRY_ASSIGN(const ClusterReport found,
                    options.wait ? await_healthy_cluster(admin, options)
                                 : report::read_cluster_report(admin, options.excluded_nodes));
    Output out;
    if (common.format == Format::kJson) {
      out.line(report::json_text(report::cluster_json(found)));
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
