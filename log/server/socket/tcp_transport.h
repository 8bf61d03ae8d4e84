#pragma once

#include "log/cluster/net/transport.h"
#include "log/server/socket/node_security.h"
#include "log/server/socket/socket_address.h"

#include <weir/runtime/clock.h>

#include <chrono>
#include <memory>
#include <string>

namespace weir::log {

struct TcpTransportOptions {
  std::string cluster_id = {};
  SocketAddress address = {};  // to listen on
  NodeSecurityOptions security = {};
  Duration session_timeout = std::chrono::seconds(2);
  Duration handshake_timeout = std::chrono::seconds(10);
};

// The Transport between processes. A node opens two connections to each node that it sends to, one
// of them for bulk messages. One thread serves them all.
class TcpTransport : public Transport {
 public:
  // Binds the address; connections are accepted after start(). `clock` outlives the result.
  // Errors: kInvalidConfig, kIo.
  static Result<std::unique_ptr<TcpTransport>> open(const TcpTransportOptions& options,
                                                    const Clock& clock);

  // "HOST:PORT", with the port that was bound.
  virtual const std::string& address() const = 0;
  // As NodeSecurity::principal().
  virtual const std::string& principal() const = 0;
  // Why nodes could not be reached at the last attempt, separated by semicolons.
  virtual std::string problems() const = 0;
};

}  // namespace weir::log
