#pragma once

#include "log/server/socket_address.h"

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
};

struct ListenerSettings {
  std::string_view listen;  // ServerOptions::listen
  std::string_view listeners;
  std::string_view advertised;
  std::string_view protocol_map;
};

// Errors: kInvalidConfig, which names the setting.
Result<std::vector<ListenerConfig>> parse_listeners(const ListenerSettings& settings);

}  // namespace weir::log
