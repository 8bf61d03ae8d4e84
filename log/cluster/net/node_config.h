#pragma once

#include "log/format/metadata/endpoint.h"
#include "log/format/metadata/partition_image.h"

#include <weir/runtime/clock.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <string>
#include <vector>

namespace weir::log {

// The validated settings of a cluster node. Its directory holds the cluster id and the node id.
struct NodeConfig {
  using Millis = std::chrono::milliseconds;

  // The initial quorum. A node that lists itself here becomes a voter of a running cluster too.
  std::map<NodeId, Endpoint> voters;
  Endpoint node_endpoint;  // named kNodeListenerName
  std::vector<Endpoint> client_endpoints;
  std::string rack;

  Duration election_timeout = Millis(750);    // controller.quorum.election.timeout.ms
  Duration heartbeat_interval = Millis(200);  // broker.heartbeat.interval.ms
  Duration session_timeout = Millis(2000);    // broker.session.timeout.ms
  Duration replica_lag_max = Millis(10'000);  // replica.lag.time.max.ms
  Duration fetch_wait_max = Millis(500);      // replica.fetch.wait.max.ms
  std::size_t fetch_bytes_max = 8U << 20U;    // replica.fetch.response.max.bytes
  // leader.imbalance.check.interval.seconds; zero if auto.leader.rebalance.enable is false.
  Duration leader_rebalance_interval = std::chrono::seconds(30);
  // default.replication.factor, also of the internal topics. -1: the number of voters, up to 3.
  std::int32_t replication_factor = -1;

  std::int32_t default_replication_factor() const {
    return replication_factor > 0 ? replication_factor
                                  : std::clamp(static_cast<std::int32_t>(voters.size()), 1, 3);
  }
};

}  // namespace weir::log
