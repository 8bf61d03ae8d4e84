#pragma once

#include "log/format/metadata/endpoint.h"
#include "log/server/socket/socket_address.h"

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::log {

struct ListenerConfig {
  std::string name;
  SocketAddress address;
  bool uses_tls = false;
  bool uses_sasl = false;
  std::string advertised_host;        // empty: the address to which the client connected
  std::uint16_t advertised_port = 0;  // 0: the port that was bound

  // Kafka's number and name of the security protocol.
  std::int16_t protocol_id() const {
    return static_cast<std::int16_t>((uses_sasl ? 2 : 0) + (uses_tls ? 1 : 0));
  }
  std::string protocol() const {
    return std::string(uses_sasl ? "SASL_" : "") + (uses_tls ? "SSL" : "PLAINTEXT");
  }
};

struct ListenerSettings {
  std::string_view listen;  // ServerOptions::listen
  std::string_view listeners;
  std::string_view advertised;
  std::string_view protocol_map;
};

// "HOST:PORT" with a host and a port that another machine can connect to.
std::optional<Endpoint> parse_node_address(std::string_view text);

// Errors: kInvalidConfig, which names the setting.
Result<std::vector<ListenerConfig>> parse_listeners(const ListenerSettings& settings);

}  // namespace weir::log
