#include "log/embedded/embedded_log_state.h"
#include "log/server/listener.h"
#include "log/server/socket_file.h"

#include <weir/log/server.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <utility>

namespace weir::log {
namespace {

HttpAnswer log_health(const EmbeddedLog& log, const LogDirectory& directory) {
  std::string problems;
  if (const Status writable = directory.write_status(); !writable.ok()) {
    problems += fmt::format("{}\n", writable.error().message());
  }
  for (const PartitionRecovery& partition : log.recovery().partitions) {
    if (!partition.failure.ok()) {
      problems += fmt::format("{}\n", partition.failure.error().message());
    }
  }
  for (const QuarantinedRange& range : log.quarantined_ranges()) {
    problems += fmt::format("{} is damaged: {}\n", range.file, range.what);
  }
  return problems.empty() ? HttpAnswer{.body = "ok\n"}
                          : HttpAnswer{.status = 503, .body = problems};
}

ServerConfig with_metrics(ServerConfig config, MetricsRegistry& metrics) {
  config.broker.metrics = &metrics;
  return config;
}

class SocketServer final : public Server {
 public:
  SocketServer(LogDirectory& directory, const Clock& clock, ServerConfig config,
               std::unique_ptr<EventLoop> loop)
      : config_(with_metrics(std::move(config), metrics_)),
        loop_(std::move(loop)),
        services_(directory, config_),
        connections_(*loop_, clock, config_.limits, services_),
        connection_metrics_(metrics_.add(
            [this](std::vector<MetricSample>& samples) { connections_.collect(samples); })) {}

  // The loop object outlives the broker, whose last replies are posted to it and dropped.
  ~SocketServer() override {
    http_.reset();
    socket_file_.reset();
    loop_->stop([this] {
      listeners_.clear();
      connections_.close_all();
    });
  }

  std::vector<std::string> addresses() const override { return addresses_; }
  std::string http_address() const override { return http_ ? http_->address() : std::string(); }

  Status open_listeners() {
    if (config_.tls) {
      WEIR_TRY_ASSIGN(tls_, TlsContext::load(*config_.tls));
    }
    if (!config_.users_file.empty()) {
      if (auto users = read_users(posix_file_system(), config_.users_file); !users.ok()) {
        return Error(Errc::kInvalidConfig,
                     fmt::format("weir.sasl.users.file: {}", users.error().message()));
      }
    }
    for (const ListenerConfig& config : config_.listeners) {
      WEIR_TRY_ASSIGN(auto listener, Listener::open_tcp(*loop_, config, tls_.get()));
      addresses_.push_back(listener->address());
      listeners_.push_back(std::move(listener));
    }
    if (!listeners_.empty()) {
      services_.broker();  // clients are expected, and its metrics should exist from the start
    }
    return {};
  }

  Status open_http(const EmbeddedLog& log, const LogDirectory& directory) {
    if (config_.http) {
      HttpPages pages;
      pages["/health"] = [&](const HttpRequest&) { return log_health(log, directory); };
      pages["/metrics"] = [this](const HttpRequest&) {
        return HttpAnswer{.content_type = "text/plain; version=0.0.4; charset=utf-8",
                          .body = metrics_.prometheus_text()};
      };
      WEIR_TRY_ASSIGN(http_, HttpEndpoint::open(*config_.http, std::move(pages)));
    }
    return {};
  }

  Status open_attach_socket(const std::string& directory) {
    WEIR_TRY_ASSIGN(Descriptor socket, socket_file_.emplace().listen(directory));
    WEIR_TRY_ASSIGN(auto listener, Listener::open_attached(*loop_, std::move(socket)));
    listeners_.push_back(std::move(listener));
    return {};
  }

  void start_accepting() {
    for (const std::unique_ptr<Listener>& listener : listeners_) {
      loop_->post([this, started = listener.get()] { started->start(connections_); });
    }
  }

 private:
  MetricsRegistry metrics_;
  const ServerConfig config_;
  const std::unique_ptr<EventLoop> loop_;
  std::unique_ptr<TlsContext> tls_;
  RequestServices services_;
  ConnectionSet connections_;
  const MetricsRegistry::Handle connection_metrics_;
  std::vector<std::unique_ptr<Listener>> listeners_;
  std::vector<std::string> addresses_;
  std::optional<SocketFile> socket_file_;
  std::unique_ptr<HttpEndpoint> http_;
};

}  // namespace

Result<std::unique_ptr<Server>> Server::start(EmbeddedLog& log, const ServerOptions& options) {
  const EmbeddedLogOptions& log_options = log.state_->options;
  LogDirectory& directory = *log.state_->directory;
  const std::string& path = directory.layout().root;
  if (log_options.read_only) {
    return Error(Errc::kReadOnly,
                 fmt::format("cannot serve {}: it is open read-only; open it for writing", path));
  }
  WEIR_TRY_ASSIGN(ServerConfig config, ServerConfig::parse(options));
  WEIR_TRY_ASSIGN(std::unique_ptr<EventLoop> loop, EventLoop::start());
  auto server = std::make_unique<SocketServer>(directory, *log_options.clock, std::move(config),
                                               std::move(loop));
  WEIR_TRY(server->open_listeners());
  WEIR_TRY(server->open_http(log, directory));
  if (log_options.files == &posix_file_system()) {
    if (const Status opened = server->open_attach_socket(path); !opened.ok()) {
      WEIR_WARN("other processes cannot attach to the data directory: {}",
                opened.error().message());
    }
  }
  server->start_accepting();
  return std::unique_ptr<Server>(std::move(server));
}

}  // namespace weir::log
