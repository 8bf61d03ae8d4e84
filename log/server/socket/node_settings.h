#pragma once

#include "log/cluster/net/node_config.h"
#include "log/server/socket/listener_config.h"
#include "log/server/socket/tcp_transport.h"

#include <weir/log/cluster_options.h>
#include <weir/runtime/settings.h>

#include <map>
#include <span>
#include <string>
#include <vector>

namespace weir::log {

using ClientProperties = std::map<std::string, std::string>;

// The server settings that only a cluster node uses.
struct NodeSettings {
  std::int64_t election_timeout_ms = NodeConfig().election_timeout / NodeConfig::Millis(1);
  std::int64_t heartbeat_interval_ms = NodeConfig().heartbeat_interval / NodeConfig::Millis(1);
  std::int64_t session_timeout_ms = NodeConfig().session_timeout / NodeConfig::Millis(1);
  std::int64_t replica_lag_ms = NodeConfig().replica_lag_max / NodeConfig::Millis(1);
  std::int64_t replica_fetch_wait_ms = NodeConfig().fetch_wait_max / NodeConfig::Millis(1);
  std::int64_t replica_fetch_bytes = static_cast<std::int64_t>(NodeConfig().fetch_bytes_max);
  bool rebalances_leaders = true;
  std::int64_t rebalance_seconds = NodeConfig().leader_rebalance_interval / std::chrono::seconds(1);
  std::int64_t replication_factor = NodeConfig().replication_factor;
  std::string rack;
  std::string node_protocol;
  std::string node_mechanism;
  std::string node_user;
  std::string node_password;
};

std::span<const Property<NodeSettings>> node_properties();

// What a node takes over from the settings for clients.
struct ServerSecurity {
  ListenerConfig first_listener;
  TlsOptions tls;
  std::string users_file;
  std::vector<std::string> sasl_mechanisms;
  std::vector<std::string> super_users;
  bool allow_unauthenticated = false;
};

// The validated options and settings of a node.
struct NodeSetup {
  NodeConfig config;  // without client_endpoints, whose ports may not be known yet
  TcpTransportOptions transport;
  ClientProperties client_properties;  // for the first listener, with this node's credentials

  // Resolves the node address, but opens no socket or file. Errors: kInvalidConfig.
  static Result<NodeSetup> make(const ClusterOptions& cluster, const NodeSettings& settings,
                                const ServerSecurity& security);
};

// The voters, the node address and the rack. Errors: kInvalidConfig.
Result<NodeConfig> parse_cluster_options(const ClusterOptions& options);
// The value of `listeners` for a node that has none: a free port on the node address's host.
Result<std::string> default_node_listener(const ClusterOptions& cluster,
                                          const NodeSettings& settings);
// Adds `defaults`, except those for which `given` has its own credentials or trust store.
ClientProperties with_client_defaults(const ClientProperties& given,
                                      const ClientProperties& defaults);

}  // namespace weir::log
