#pragma once

#include "apps/lib/cli/options.h"

#include <weir/log/cluster_admin.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

struct ClusterStatusOptions {
  bool check = false;
  bool wait = false;
  std::uint32_t timeout_seconds = 300;
  std::vector<std::int32_t> excluded_nodes;
};
int cluster_status(const CommonOptions& common, const ClusterStatusOptions& options);

struct ClusterElectOptions {
  std::string topic;  // empty: all
  std::optional<std::int32_t> partition;
  bool unclean = false;
};
int cluster_elect(const CommonOptions& common, const ClusterElectOptions& options);

struct ClusterReassignOptions {
  std::string topic;
  std::int32_t partition = 0;
  std::vector<std::int32_t> replicas;
  bool cancel = false;
};
int cluster_reassign(const CommonOptions& common, const ClusterReassignOptions& options);

struct ClusterRebalanceOptions {
  std::string topic;  // empty: all
  log::RebalanceOptions plan;
  bool execute = false;
};
int cluster_rebalance(const CommonOptions& common, const ClusterRebalanceOptions& options);

int cluster_remove_node(const CommonOptions& common, const std::int32_t& node);

struct ClusterRecoverOptions {
  std::string directory;  // empty: --data
  bool execute = false;
};
int cluster_recover(const CommonOptions& common, const ClusterRecoverOptions& options);

// Runs `command`, which returns the exit code, on the cluster that the options select. Reports errors.
int with_cluster(const CommonOptions& common,
                 const std::function<Result<int>(log::ClusterAdmin&)>& command);

// "1,2,3", or "-" for none.
std::string node_list(const std::vector<std::int32_t>& nodes);

}  // namespace weir::cli
