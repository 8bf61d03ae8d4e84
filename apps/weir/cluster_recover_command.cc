#include "apps/lib/cli/columns.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/input/text/escape.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/cluster_commands.h"
#include "apps/weir/commands.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::cli {
namespace {

using SurvivingCopy = log::SurvivingPartition::Copy;

const char* surviving_copy_name(SurvivingCopy copy) {
  if (copy == SurvivingCopy::kMissing) {
    return "missing";
  }
  return copy == SurvivingCopy::kInSync ? "in-sync" : "behind";
}

std::string cluster_recovery_json(const log::ClusterRecovery& found,
                                  const ClusterRecoverOptions& options) {
  const auto entry = [](const log::SurvivingPartition& one) -> report::Json {
    return {{"topic", one.name.topic},
            {"partition", one.name.partition.value()},
            {"copy", surviving_copy_name(one.copy)},
            {"endOffset", one.end == kNoOffset ? report::Json() : report::wide(one.end)}};
  };
  return report::json_text({{"clusterId", found.cluster_id},
                            {"node", found.node_id},
                            {"metadataEpoch", found.metadata_epoch},
                            {"metadataOffset", report::wide(found.metadata_offset)},
                            {"recovered", options.execute},
                            {"partitions", report::array_of(found.partitions, entry)}});
}

void print_survivor(const log::ClusterRecovery& found, Output& out) {
  out.line(fmt::format("Cluster: {}\tNode: {}\tMetadataEpoch: {}\tMetadataOffset: {}\n",
                       escaped(found.cluster_id), found.node_id, found.metadata_epoch,
                       found.metadata_offset.value()));
  Columns table({"TOPIC", "PARTITION", "COPY", "END-OFFSET"});
  for (const log::SurvivingPartition& one : found.partitions) {
    const bool is_unused = one.name.topic.starts_with("__") && one.end == Offset(0) &&
                           one.copy == SurvivingCopy::kInSync;
    if (!is_unused) {
      table.add({one.name.topic, std::to_string(one.name.partition.value()),
                 surviving_copy_name(one.copy),
                 one.end == kNoOffset ? "" : std::to_string(one.end.value())});
    }
  }
  table.print(out);
}

void explain_losses(const log::ClusterRecovery& found) {
  const auto count = [&found](SurvivingCopy copy) {
    return static_cast<std::uint64_t>(
        std::ranges::count(found.partitions, copy, &log::SurvivingPartition::copy));
  };
  say("A recovery loses all records, offset commits and topic changes that the cluster accepted "
      "after node {} lost contact with it.\n",
      found.node_id);
  if (const std::uint64_t behind = count(SurvivingCopy::kBehind); behind > 0) {
    say("The node was not in sync for {}, which may lack earlier records too. Transactions may be "
        "incomplete, and committed offsets may be beyond the end of a partition.\n",
        count_with_noun(behind, "partition"));
  }
  if (const std::uint64_t missing = count(SurvivingCopy::kMissing); missing > 0) {
    say("The node has no copy of {}, which will be offline until `weir cluster elect --unclean` "
        "starts them empty.\n",
        count_with_noun(missing, "partition"));
  }
}

}  // namespace

int cluster_recover(const CommonOptions& common, const ClusterRecoverOptions& options) {
  if (common.is_cluster()) {
    return report(kProgram,
                  Error(Errc::kInvalidArgument,
                        "this command works on the local files of a stopped node; specify "
                        "its directory instead of --bootstrap-server"));
  }
  const std::string& data = options.directory.empty() ? common.data : options.directory;
  const Result<log::ClusterRecovery> found =
      log::recover_cluster(data, {.execute = options.execute});
  if (!found.ok()) {
    return report(kProgram, found.error());
  }
  Output out;
  if (common.format == Format::kJson) {
    out.line(cluster_recovery_json(*found, options));
  } else {
    print_survivor(*found, out);
  }
  out.flush();
  if (common.quiet) {
    return kOk;
  }
  explain_losses(*found);
  if (options.execute) {
    say("Node {} is now the only voter. Start it with its usual options, and the other nodes on "
        "empty directories. Writes and groups resume when min.insync.replicas nodes are in sync.\n",
        found->node_id);
  } else {
    say("The cluster was not changed. Stop all other nodes, and add --execute to recover it from "
        "this directory.\n");
  }
  return kOk;
}

}  // namespace weir::cli
