#include "log/server/socket/socket_server.h"

#include "log/cluster/node/cluster_node.h"
#include "log/directory/log_directory.h"
#include "log/server/broker/log_metrics.h"
#include "log/storage/partition/notifier.h"

#include <weir/runtime/http_status.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::log {
namespace {

std::string directory_problems(const LogDirectory& directory) {
  std::string problems;
  if (const Status writable = directory.write_status(); !writable.ok()) {
    problems += fmt::format("{}\n", writable.error().message());
  }
  for (const QuarantinedRange& range : directory.quarantined_ranges()) {
    problems += fmt::format("{} is damaged: {}\n", range.file, range.what);
  }
  return problems + directory.tiering().problems();
}

}  // namespace

Result<std::unique_ptr<SocketServer>> SocketServer::bind(LogDirectory& directory,
                                                         ServerConfig config) {
  WEIR_TRY_ASSIGN(std::unique_ptr<NetworkThreads> threads,
                  NetworkThreads::start(config.network_threads));
  std::unique_ptr<SocketServer> server(
      new SocketServer(directory, std::move(config), std::move(threads)));
  WEIR_TRY(server->open_listeners());
  return server;
}

SocketServer::SocketServer(LogDirectory& directory, ServerConfig config,
                           std::unique_ptr<NetworkThreads> threads)
    : directory_(directory),
      config_(std::move(config)),
      threads_(std::move(threads)),
      services_(directory, config_),
      connections_(*threads_, directory.clock(), config_.limits, services_) {
  config_.broker.metrics = &metrics_;
}

// The loops outlive the broker, whose last replies are posted to them and dropped.
SocketServer::~SocketServer() {
  http_.reset();
  socket_file_.reset();
  threads_->stop([this] {
    listeners_.clear();
    connections_.close_all();
  });
}

std::vector<Endpoint> SocketServer::endpoints(const std::string& default_host) const {
  std::vector<Endpoint> advertised;
  for (const std::unique_ptr<Listener>& listener : listeners_) {
    if (const std::optional<ListenerConfig>& tcp = listener->config()) {
      advertised.push_back(
          {.name = tcp->name,
           .host = tcp->advertised_host.empty() ? default_host : tcp->advertised_host,
           .port = tcp->advertised_port,
           .security_protocol = tcp->protocol_id()});
    }
  }
  return advertised;
}

Status SocketServer::serve(ClusterNode* cluster, std::function<std::string()> problems) {
  config_.broker.cluster = cluster;
  // The registry runs the function on one thread at a time.
  own_metrics_ = metrics_.add([this, of_log = std::make_shared<broker::LogMetrics>(
                                         directory_, cluster)](std::vector<MetricSample>& samples) {
    connections_.collect(samples);
    of_log->collect(samples);
  });
  if (!listeners_.empty()) {
    services_.broker();  // clients are expected, and its metrics should exist from the start
  }
  WEIR_TRY(open_http(std::move(problems)));
  if (directory_.options().files == &posix_file_system()) {
    if (const Status opened = open_attach_socket(); !opened.ok()) {
      WEIR_WARN("other processes cannot attach to the data directory: {}",
                opened.error().message());
    }
  }
  for (const std::unique_ptr<Listener>& listener : listeners_) {
    threads_->first().post([this, started = listener.get()] {
      started->start(
          {.accept = [this](AcceptedClient client) { connections_.add(std::move(client)); },
           .warn = [this](const std::string& message) { connections_.warn(message); }});
    });
  }
  return {};
}

void SocketServer::collect_metrics(std::vector<MetricSample>& samples) const {
  std::ranges::move(metrics_.read(), std::back_inserter(samples));
}

void SocketServer::drain(Duration timeout) {
  threads_->first().post([this] { connections_.drain(); });
  const MonotonicTime deadline = system_clock().monotonic() + timeout;
  for (Notifier pause; !connections_.is_drained() && system_clock().monotonic() < deadline;) {
    pause.wait(0, std::chrono::milliseconds(2));
  }
}

Status SocketServer::open_listeners() {
  if (config_.tls) {
    WEIR_TRY_ASSIGN(tls_, TlsContext::load(*config_.tls));
  }
  if (!config_.users_file.empty()) {
    if (auto users = read_users(posix_file_system(), config_.users_file); !users.ok()) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("weir.sasl.users.file: {}", users.error().message()));
    }
  }
  std::string bound;
  for (const ListenerConfig& wanted : config_.listeners) {
    WEIR_TRY_ASSIGN(auto listener, Listener::open_tcp(threads_->first(), wanted, tls_.get()));
    addresses_.push_back(listener->address());
    bound += fmt::format("{}{}://{}", bound.empty() ? "" : ",", wanted.name, addresses_.back());
    listeners_.push_back(std::move(listener));
  }
  config_.broker.described_settings["listeners"] = bound;
  return {};
}

Status SocketServer::open_http(std::function<std::string()> problems) {
  if (!config_.http) {
    return {};
  }
  HttpPages pages;
  // A server that cannot continue ends its process.
  pages["/live"] = [](const HttpRequest&) { return health_answer({}); };
  // With a full disk or a damaged partition, clients must still reach it.
  pages["/ready"] = [this, further = problems](const HttpRequest&) {
    std::string lines = config_.broker.cluster != nullptr ? further() : std::string();
    if (connections_.is_draining()) {
      lines += "the server is shutting down\n";
    }
    return health_answer(lines.empty() ? std::vector<std::string>() : std::vector{lines});
  };
  pages["/health"] = [this, further = std::move(problems)](const HttpRequest&) {
    const std::string lines = directory_problems(directory_) + further();
    return health_answer(lines.empty() ? std::vector<std::string>() : std::vector{lines});
  };
  // A route, because a page would share its thread with /health.
  const HttpRoute metrics{"GET", "/metrics",
                          [this](const HttpRequest&) { return metrics_answer(metrics_); }};
  HttpEndpointOptions options = *config_.http;
  options.handler_threads = 1;
  WEIR_TRY_ASSIGN(http_, HttpEndpoint::open(options, std::move(pages), {metrics}));
  return {};
}

Status SocketServer::open_attach_socket() {
  WEIR_TRY_ASSIGN(Descriptor socket, socket_file_.emplace().listen(directory_.layout().root));
  WEIR_TRY_ASSIGN(auto listener, Listener::open_attached(threads_->first(), std::move(socket)));
  listeners_.push_back(std::move(listener));
  return {};
}

}  // namespace weir::log
