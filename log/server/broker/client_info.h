#pragma once

#include <weir/runtime/clock.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace weir::log {

// What the transport knows about the peer of a connection.
struct ClientInfo {
  std::string principal = "User:ANONYMOUS";
  std::string host;  // the peer's address, without the port
  // The address that Metadata and FindCoordinator give to this client.
  std::string advertised_host;
  std::int32_t advertised_port = 0;
  // A process that attached through the data directory. It is not subject to ACLs.
  bool is_attached = false;
  // In a cluster, the client is given each node's listener of this name, or else its first one.
  std::string listener = {};
  // Other spellings of a certificate's `principal`, which ACLs and super.users may use.
  std::vector<std::string> principal_aliases = {};
  // If the condition holds after the delay, ends the connection once the submitted requests are
  // answered; later ones have no effect. It is thread-safe and does not block. May be empty.
  using Disconnect = std::function<void(Duration, std::function<bool()>)>;
  Disconnect disconnect_if = {};
};

}  // namespace weir::log
