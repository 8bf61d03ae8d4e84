#pragma once

#include "log/server/socket/connection_set.h"
#include "log/server/socket/listener.h"
#include "log/server/socket/socket_file.h"

#include <weir/log/server.h>
#include <weir/runtime/internal/host_owned.h>

#include <functional>
#include <memory>
#include <optional>
#include <vector>

namespace weir::log {

// The client listeners, the broker and the HTTP endpoint of one directory. Binding and serving are
// separate steps, because a node registers the ports before it can answer.
// Threading: one thread at a time, except for Server's methods.
class SocketServer final : public weir::internal::HostOwned, public Server {
 public:
  // `directory` outlives the server. Errors: kInvalidConfig, kIo (names the address).
  static Result<std::unique_ptr<SocketServer>> bind(LogDirectory& directory, ServerConfig config);
  ~SocketServer() override;

  // As they are advertised. The host of a wildcard listener is `default_host`.
  std::vector<Endpoint> endpoints(const std::string& default_host) const;
  // `cluster` may be null, and outlives the server. `problems` gives further lines
  // for /health and, in a cluster, for /ready. Errors: kIo.
  Status serve(ClusterNode* cluster, std::function<std::string()> problems);
  // Closes the connections as their requests are answered, and waits for that up to `timeout`.
  void drain(Duration timeout);

  // Keeps `log`, which has the directory, until the server is gone.
  void keep(Backend& log) { log_ = pin(&log); }

  const ServerConfig& config() const { return config_; }
  const LogDirectory& directory() const { return directory_; }

  std::vector<std::string> addresses() const override { return addresses_; }
  std::string http_address() const override { return http_ ? http_->address() : std::string(); }
  void collect_metrics(std::vector<MetricSample>& samples) const override;

 private:
  SocketServer(LogDirectory& directory, ServerConfig config,
               std::unique_ptr<NetworkThreads> threads);
  Status open_listeners();
  Status open_http(std::function<std::string()> problems);
  Status open_attach_socket();

  Pin log_;
  LogDirectory& directory_;
  MetricsRegistry metrics_;
  ServerConfig config_;
  const std::unique_ptr<NetworkThreads> threads_;
  std::unique_ptr<TlsContext> tls_;
  RequestServices services_;
  ConnectionSet connections_;
  MetricsRegistry::Handle own_metrics_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::vector<std::string> addresses_;
  std::optional<SocketFile> socket_file_;
  std::unique_ptr<HttpEndpoint> http_;
};

}  // namespace weir::log
