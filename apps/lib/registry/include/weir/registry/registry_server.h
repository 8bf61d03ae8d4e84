#pragma once

#include <weir/log/http_access.h>
#include <weir/runtime/backend.h>

#include <memory>
#include <string>

/// @file
/// An HTTP server for the built-in schema registry.

namespace weir {

/// The options of `RegistryServer::start()`.
struct RegistryServerOptions {
  /// The address, as `[HOST:]PORT`. The host defaults to 127.0.0.1, and port 0 selects a free port.
  std::string listen = "8081";
  /// Permits an address other than loopback although clients do not authenticate.
  bool allow_unauthenticated = false;
};

/// Serves the built-in registry over the REST API of Confluent's Schema Registry
/// (`docs/reference/schema_registry.md`). Link `weir::registry`.
///
/// Threading: thread-safe.
class RegistryServer {
 public:
  /// Starts the server. `log` and the server behind `access` must outlive it.
  ///
  /// A log that is not shared is read immediately. A shared log, which may not be available yet, is
  /// read at the first request.
  ///
  /// Errors: `kInvalidArgument`; `kInvalidConfig`; `kIo`, which names the address.
  static Result<std::unique_ptr<RegistryServer>> start(Backend& log,
                                                       std::unique_ptr<log::HttpAccess> access,
                                                       const RegistryServerOptions& options = {});
  /// Stops the server and waits for running requests.
  virtual ~RegistryServer() = default;

  /// Returns the URL with the port that was bound, such as `http://127.0.0.1:8081`.
  virtual std::string url() const = 0;
};

}  // namespace weir
