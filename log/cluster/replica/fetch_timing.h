#pragma once

#include "log/cluster/net/node_config.h"

#include <algorithm>

namespace weir::log {

// How long a leader holds a fetch request. Requests are also the followers' signs of life, so a few
// must fit into the timeouts that depend on them.
inline Duration fetch_wait(const NodeConfig& config) {
  return std::max<Duration>(
      std::chrono::milliseconds(5),
      std::min({config.fetch_wait_max, config.session_timeout / 4, config.replica_lag_max / 4}));
}

// How long a leader keeps tombstones and transaction markers for a follower that makes no progress.
inline Duration deletion_hold_time(const NodeConfig& config) {
  return 3 * config.replica_lag_max;
}

// The resolution of the timeouts of fetches and repairs.
inline Duration fetch_tick(const NodeConfig& config) {
  return fetch_wait(config) / 5;
}

}  // namespace weir::log
