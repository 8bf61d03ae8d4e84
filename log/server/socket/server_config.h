#pragma once

#include "log/server/broker/broker.h"
#include "log/server/security/tls.h"
#include "log/server/socket/listener_config.h"
#include "log/server/socket/node_settings.h"

#include <weir/log/server.h>
#include <weir/runtime/http_endpoint.h>

#include <optional>
#include <string>
#include <vector>

namespace weir::log {

// docs/reference/limits.md states what happens at each limit.
struct ConnectionLimits {
  std::size_t connections_max = 0;
  std::size_t request_bytes_max = 0;
  std::size_t sasl_request_bytes_max = 0;
  std::size_t connection_bytes_max = 0;
  std::size_t total_bytes_max = 0;
  Duration idle_timeout{};
  Duration stall_timeout{};
  Duration authentication_timeout{};
  Duration failed_authentication_delay{};
  Duration session_lifetime{};  // of a SASL authentication; zero: unlimited
  Duration quota_burst{};       // a client may use its quota for this long at once
};

// Validated ServerOptions.
struct ServerConfig {
  std::vector<ListenerConfig> listeners;
  ConnectionLimits limits;
  std::optional<TlsOptions> tls;  // set if a listener uses TLS
  std::string users_file;         // not empty if a listener uses SASL
  std::vector<std::string> sasl_mechanisms;
  std::size_t network_threads = 1;
  int storage_threads = 0;
  int coordination_threads = 0;
  BrokerOptions broker;
  std::optional<HttpEndpointOptions> http;
  std::optional<NodeSetup> node;  // set for a node of a cluster

  // Resolves host names, but opens no socket or file. Errors: kInvalidConfig.
  static Result<ServerConfig> parse(const ServerOptions& options,
                                    const ClusterOptions& cluster = {});
};

}  // namespace weir::log
