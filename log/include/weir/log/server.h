#pragma once

#include <weir/log/embedded_log.h>
#include <weir/runtime/result.h>
#include <weir/runtime/settings.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

namespace weir::log {

struct ServerOptions {
  // "[HOST:]PORT" for Kafka clients; the host defaults to 127.0.0.1, and port 0 selects a free one.
  // If it is empty and `properties` has no `listeners`, no TCP port is opened.
  std::string listen = {};
  // Server settings under Kafka's names (docs/server.md).
  std::map<std::string, std::string> properties = {};
  // Permits an address other than loopback for a listener without authentication.
  bool allow_unauthenticated = false;
};

// Serves an embedded log over the Kafka protocol: to processes that attach to its data directory,
// and to Kafka clients on the configured listeners. Link weir::server.
// Threading: thread-safe.
class Server {
 public:
  // `log` outlives the server. Errors: kInvalidConfig, kReadOnly, kIo (names the address).
  static Result<std::unique_ptr<Server>> start(EmbeddedLog& log, const ServerOptions& options = {});
  // Closes all connections. Do this before closing the log.
  virtual ~Server() = default;

  // "HOST:PORT" of each TCP listener, with the port that was bound.
  virtual std::vector<std::string> addresses() const = 0;
};

}  // namespace weir::log
