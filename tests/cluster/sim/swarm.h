#pragma once

#include "tests/cluster/sim/sim_cluster.h"

namespace weir::log::sim {

struct RunResult {
  std::string invariant;  // empty unless one was violated
  std::string failure;
  std::uint64_t trace_hash = 0;
  Counts counts;
};

// Runs a cluster whose shape, clients and faults follow from `seed`. `tamper` is called before the
// nodes start.
RunResult run_seed(std::uint64_t seed, const std::function<void(SimCluster&)>& tamper = nullptr);

// The settings of a topic whose tombstones and transaction markers expire within a run.
TopicConfig expiring_deletions(std::int64_t delete_retention_ms);

// Gives node 1 the directory of a standalone log, with `records` records in `partition`.
void write_standalone_log(SimCluster& cluster, const TopicPartition& partition, int records);

}  // namespace weir::log::sim
