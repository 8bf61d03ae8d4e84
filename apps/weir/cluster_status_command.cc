#include "apps/lib/cli/bell.h"
#include "apps/lib/cli/columns.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/input/text/escape.h"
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

// What --wait still waits for, or null. Nodes must be able to restart during an outage of the bucket.
const report::Finding* awaited_finding(const ClusterReport& found) {
  const auto awaited = std::ranges::find_if(found.findings, [](const report::Finding& one) {
    return report::makes_unhealthy(one) && one.kind != "tieringOutage" && one.kind != "notChecked";
  });
  return awaited == found.findings.end() ? nullptr : &*awaited;
}

Result<ClusterReport> read_cluster(const CommonOptions& common, log::ClusterAdmin& admin,
                                   const ClusterStatusOptions& options) {
  WEIR_TRY_ASSIGN(const log::NodeAccess access, LogHandle::locate_cluster(common));
  WEIR_TRY_ASSIGN(const auto survey,
                  log::LogSurvey::of_servers(access.bootstrap_servers, access.kafka_options));
  const MonotonicTime end =
      system_clock().monotonic() + std::chrono::seconds(options.timeout_seconds);
  for (;;) {
    Result<ClusterReport> found =
        report::read_cluster_report(admin, *survey, options.excluded_nodes);
    const bool is_final =
        found.ok() ? awaited_finding(*found) == nullptr : exit_code(found.error()) != kTimedOut;
    if (!options.wait || is_final || system_clock().monotonic() >= end) {
      return found;
    }
    Bell().wait(std::chrono::milliseconds(250));
  }
}

void print_verdict(const ClusterReport& found, Output& out) {
  for (const report::Finding& one : found.findings) {
    if (!report::makes_unhealthy(one)) {
      out.line(escaped(fmt::format("{}: {} {}",
                                   one.severity == report::Severity::kNotice ? "Note" : "Warning",
                                   one.text, one.advice)));
    }
  }
  out.line(found.problems().empty() ? "The cluster is healthy." : "The cluster is not healthy:");
  for (const report::Finding& one : found.findings) {
    if (report::makes_unhealthy(one)) {
      out.line(escaped(fmt::format("  {} {}", one.text, one.advice)));
    }
  }
  if (found.cluster.controller < 0) {
    out.line(
        "Without a controller, this is one node's view and does not show which disks have the "
        "data. Do not wipe a disk because of it. If a majority of the voters' disks is lost, see "
        "`weir cluster recover --help`.");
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
  print_verdict(found, out);
}

}  // namespace

int cluster_status(const CommonOptions& common, const ClusterStatusOptions& options) {
  return with_cluster(common, [&](log::ClusterAdmin& admin) -> Result<int> {
    WEIR_TRY_ASSIGN(const ClusterReport found, read_cluster(common, admin, options));
    Output out;
    if (common.format == Format::kJson) {
      out.line(report::json_text(report::cluster_json(found)));
    } else {
      print_cluster(found, out);
    }
    if (const report::Finding* const awaited = awaited_finding(found);
        options.wait && awaited != nullptr) {
      return Error(Errc::kTimedOut, fmt::format("the cluster is not healthy after {} s: {}",
                                                options.timeout_seconds, awaited->text));
    }
    return int{!options.check || found.problems().empty() ? kOk : kRuntimeFailure};
  });
}

}  // namespace weir::cli
