#include "apps/weir/cluster_commands.h"

#include "apps/lib/cli/columns.h"
#include "apps/lib/cli/exit_codes.h"
#include "apps/lib/report/group_offsets.h"
#include "apps/lib/report/json_values.h"
#include "apps/weir/commands.h"

#include <weir/log/internal/remote_waits.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace weir::cli {
namespace {

// One line of JSON: the partition, followed by `more`.
std::string partition_line(const TopicPartition& name, const report::Json& more) {
  report::Json json = report::partition_json(name);
  json.update(more);
  return report::json_text(json);
}

Result<std::vector<TopicPartition>> partitions_to_elect(log::ClusterAdmin& admin,
                                                        const ClusterElectOptions& options) {
  std::vector<TopicPartition> names;
  if (options.partition) {
    names.push_back({options.topic, PartitionId(*options.partition)});
    return names;
  }
  // Without a controller the states are stale, and may show no need for an election.
  if (const Result<std::string> server = admin.find_current_server();
      !server.ok() && server.error().code() == Errc::kUnavailable) {
    return server.error();
  }
  WEIR_TRY_ASSIGN(const std::vector<log::PartitionState> states, admin.partitions(options.topic));
  for (const log::PartitionState& state : states) {
    if (state.is_offline() ||
        (!options.unclean && !state.replicas.empty() && state.leader != state.replicas.front())) {
      names.push_back(state.name);
    }
  }
  return names;
}

// Returns the number of replicas that the moves copy.
std::size_t print_rebalance_plan(const std::vector<log::PartitionState>& states,
                                 const std::vector<log::ReplicaMove>& moves, Format format) {
  Output out;
  Columns table({"TOPIC", "PARTITION", "REPLICAS", "NEW-REPLICAS"});
  std::size_t copies = 0;
  for (const log::ReplicaMove& move : moves) {
    const std::vector<std::int32_t>& before =
        std::ranges::lower_bound(states, move.partition, {}, &log::PartitionState::name)->replicas;
    for (const std::int32_t node : *move.replicas) {
      copies += std::ranges::count(before, node) == 0 ? 1U : 0U;
    }
    if (format == Format::kJson) {
      out.line(
          partition_line(move.partition, {{"replicas", before}, {"newReplicas", *move.replicas}}));
    } else {
      table.add({move.partition.topic, std::to_string(move.partition.partition.value()),
                 node_list(before), node_list(*move.replicas)});
    }
  }
  table.print(out);
  return copies;
}

// Reports the moves that were refused, and returns the exit code.
Result<int> start_moves(log::ClusterAdmin& admin, std::span<const log::ReplicaMove> moves) {
  constexpr std::size_t kMovesPerRequest = 1000;
  int code = kOk;
  while (!moves.empty()) {
    const std::size_t count = std::min(moves.size(), kMovesPerRequest);
    WEIR_TRY_ASSIGN(const std::vector<log::PartitionResult> results,
                    admin.reassign(moves.first(count)));
    for (const log::PartitionResult& result : results) {
      if (!result.status.ok()) {
        code = std::max(code, report(kProgram, result.status.error()));
      }
    }
    moves = moves.subspan(count);
  }
  return code;
}

}  // namespace

std::string node_list(const std::vector<std::int32_t>& nodes) {
  return nodes.empty() ? "-" : fmt::format("{}", fmt::join(nodes, ","));
}

int with_cluster(const CommonOptions& common,
                 const std::function<Result<int>(log::ClusterAdmin&)>& command) {
  const auto run = [&]() -> Result<int> {
    WEIR_TRY_ASSIGN(const auto access, LogHandle::locate_cluster(common));
    // All requests of the command share one timeout while no server responds.
    const auto watch = log::watch_silence(access.bootstrap_servers, access.kafka_options);
    WEIR_TRY_ASSIGN(const auto admin,
                    log::ClusterAdmin::open(access.bootstrap_servers, access.kafka_options));
    return command(*admin);
  };
  const Result<int> code = run();
  return code.ok() ? *code : report(kProgram, code.error());
}

int cluster_elect(const CommonOptions& common, const ClusterElectOptions& options) {
  using Election = log::ClusterAdmin::Election;
  return with_cluster(common, [&](log::ClusterAdmin& admin) -> Result<int> {
    WEIR_TRY_ASSIGN(const std::vector<TopicPartition> names, partitions_to_elect(admin, options));
    WEIR_TRY_ASSIGN(
        const std::vector<log::PartitionResult> results,
        admin.elect(options.unclean ? Election::kUnclean : Election::kPreferred, names));
    Output out;
    int code = kOk;
    for (const log::PartitionResult& result : results) {
      if (!result.status.ok()) {
        code = std::max(code, report(kProgram, result.status.error()));
      } else if (common.format == Format::kJson) {
        out.line(partition_line(result.partition, {{"elected", true}}));
      } else {
        out.line(fmt::format("Elected {} leader of {}.", options.unclean ? "a" : "the preferred",
                             result.partition.to_string()));
      }
    }
    if (results.empty() && common.format == Format::kText) {
      out.line("No partition needs an election.");
    }
    return code;
  });
}

int cluster_reassign(const CommonOptions& common, const ClusterReassignOptions& options) {
  if (options.replicas.empty() && !options.cancel) {
    return report(kProgram, Error(Errc::kInvalidArgument, "specify --replicas or --cancel"));
  }
  return with_cluster(common, [&](log::ClusterAdmin& admin) -> Result<int> {
    log::ReplicaMove move{{options.topic, PartitionId(options.partition)}, std::nullopt};
    if (!options.cancel) {
      move.replicas = options.replicas;
    }
    WEIR_TRY_ASSIGN(const int code, start_moves(admin, {&move, 1}));
    if (code != kOk) {
      return code;
    }
    Output out;
    if (common.format == Format::kJson) {
      out.line(partition_line(move.partition, {{"newReplicas", report::or_null(move.replicas)}}));
    } else if (options.cancel) {
      out.line(fmt::format("Cancelled the reassignment of {}.", move.partition.to_string()));
    } else {
      out.line(fmt::format("Started to reassign {} to {}.", move.partition.to_string(),
                           node_list(options.replicas)));
    }
    return code;
  });
}

int cluster_rebalance(const CommonOptions& common, const ClusterRebalanceOptions& options) {
  return with_cluster(common, [&](log::ClusterAdmin& admin) -> Result<int> {
    WEIR_TRY_ASSIGN(const log::ClusterState cluster, admin.cluster());
    if (cluster.controller < 0) {
      return Error(Errc::kUnavailable, cluster.quorum_problem);
    }
    WEIR_TRY_ASSIGN(const std::vector<log::PartitionState> states, admin.partitions(options.topic));
    WEIR_TRY_ASSIGN(const std::vector<log::ReplicaMove> moves,
                    log::plan_rebalance(cluster.nodes, states, options.plan));
    const std::size_t copies = print_rebalance_plan(states, moves, common.format);
    WEIR_TRY_ASSIGN(const int code, options.execute ? start_moves(admin, moves) : Result<int>(kOk));
    if (code != kOk || common.quiet) {
      return code;
    }
    if (moves.empty()) {
      say("The partitions are balanced; there is nothing to move.\n");
    } else {
      say("This plan changes {} and copies {}. {}\n", count_with_noun(moves.size(), "partition"),
          count_with_noun(copies, "replica"),
          options.execute ? "It has started; wait for it with: weir cluster status --wait"
                          : "Nothing was changed; add --execute to start it.");
    }
    return code;
  });
}

int cluster_remove_node(const CommonOptions& common, const std::int32_t& node) {
  return with_cluster(common, [&](log::ClusterAdmin& admin) -> Result<int> {
    WEIR_TRY(admin.remove_node(node));
    Output out;
    out.line(common.format == Format::kJson ? report::json_text({{"node", node}, {"removed", true}})
                                            : fmt::format("Removed node {}.", node));
    return int{kOk};
  });
}

}  // namespace weir::cli
