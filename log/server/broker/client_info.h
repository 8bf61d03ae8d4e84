#pragma once

#include <cstdint>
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
};

}  // namespace weir::log
