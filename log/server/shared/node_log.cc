#include "log/server/shared/node_log.h"

#include "log/server/shared/running_node.h"
#include "log/storage/partition/notifier.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <utility>

namespace weir::log {
namespace {

constexpr Duration kFirstWaitWarning = std::chrono::seconds(5);
constexpr Duration kWaitWarningInterval = std::chrono::seconds(30);

}  // namespace

NodeLog::NodeLog(const std::string& path, const SharedLogOptions& options)
    : node_id_(options.cluster.node_id),
      ready_timeout_(options.ready_timeout),
      state_directory_(DirectoryLayout(path).state) {}

NodeLog::~NodeLog() {
  {
    const MutexLock lock(client_mutex_);
    client_.reset();
  }
  {
    const MutexLock lock(node_mutex_);
    node_.reset();
  }
  stopper_.reset();
}

Result<std::unique_ptr<NodeLog>> NodeLog::start(const std::string& path,
                                                const SharedLogOptions& options) {
  std::unique_ptr<NodeLog> log(new NodeLog(path, options));
  NodeLog& self = *log;
  const MutexLock lock(self.node_mutex_);
  WEIR_TRY_ASSIGN(self.node_, RunningNode::start(path, options, [&self](const Error& cause) {
                    self.on_failure(cause);
                  }));
  self.access_ = self.node_->access();
  self.addresses_ = self.node_->server().addresses();
  self.http_address_ = self.node_->server().http_address();
  return log;
}

Result<std::unique_ptr<RecordSource>> NodeLog::make_source(const SourceOptions& options) {
  WEIR_TRY_ASSIGN(Backend* const log, client());
  return log->make_source(options);
}

Result<std::unique_ptr<RecordSink>> NodeLog::make_sink(const SinkOptions& options) {
  WEIR_TRY_ASSIGN(Backend* const log, client());
  return log->make_sink(options);
}

Result<std::unique_ptr<Group>> NodeLog::make_group(const std::string& group_id) {
  return make_group_member(group_id, {});
}

Result<std::unique_ptr<Group>> NodeLog::make_group_member(const std::string& group_id,
                                                          const GroupOptions& options) {
  WEIR_TRY_ASSIGN(Backend* const log, client());
  return log->make_group_member(group_id, options);
}

Result<Backend*> NodeLog::client() {
  WEIR_TRY(wait_until_ready({}));
  const MutexLock lock(client_mutex_);
  if (client_ == nullptr) {
    WEIR_TRY_ASSIGN(client_, KafkaBackend::open(access_.bootstrap_servers, access_.kafka_options));
  }
  return client_.get();
}

Status NodeLog::wait_until_ready(const std::function<bool()>& is_cancelled) {
  const MonotonicTime began = system_clock().monotonic();
  Duration next_warning = kFirstWaitWarning;
  for (Notifier pause; !was_ready_; pause.wait(0, std::chrono::milliseconds(10))) {
    WEIR_TRY_ASSIGN(const std::string what, awaited());
    const Duration waited = system_clock().monotonic() - began;
    if (what.empty()) {
      break;
    }
    if (is_cancelled && is_cancelled()) {
      return Error(Errc::kClosed, fmt::format("node {} stopped waiting for {}", node_id_, what));
    }
    if (waited >= ready_timeout_) {
      return Error(Errc::kUnavailable,
                   fmt::format("node {} of cluster {} gave up waiting for {}; start the other "
                               "nodes and check --voters",
                               node_id_, access_.cluster_id, what));
    }
    if (waited >= next_warning) {
      next_warning += kWaitWarningInterval;
      WEIR_WARN("node {} is waiting for {}", node_id_, what);
    }
  }
  return failure();
}

Result<std::string> NodeLog::awaited() {
  WEIR_TRY(failure());
  const MutexLock lock(node_mutex_);
  if (node_ == nullptr) {
    WEIR_TRY(failure());
    return Error(Errc::kClosed, fmt::format("node {} is closed", node_id_));
  }
  std::string what = node_->clients_wait_for();
  was_ready_ = what.empty();
  return what;
}

Status NodeLog::with_server(const std::function<Status(const Server&)>& use) {
  const MutexLock lock(node_mutex_);
  if (node_ == nullptr) {
    return Error(Errc::kClosed, fmt::format("node {} is closed", node_id_));
  }
  return use(node_->server());
}

// A scrape can wait for other nodes, so it must not hold up the users of with_server().
void NodeLog::collect_metrics(std::vector<MetricSample>& samples) {
  const MutexLock scraping(scrape_mutex_);
  const Server* server = nullptr;
  {
    const MutexLock lock(node_mutex_);
    server = node_ == nullptr ? nullptr : &node_->server();
  }
  if (server != nullptr) {
    server->collect_metrics(samples);
  }
}

Status NodeLog::failure() const {
  const MutexLock lock(failure_mutex_);
  return failure_;
}

void NodeLog::on_failure(const Error& cause) {
  const Error failed = Error(cause).with_context(fmt::format("node {} stopped", node_id_));
  WEIR_ERROR("{}", failed.message());
  {
    const MutexLock lock(failure_mutex_);
    failure_ = failed;
  }
  stopper_->post([this] { close().ignore("failure() reports it"); });
}

Status NodeLog::close() {
  WEIR_TRY(check_attended());
  const MutexLock scraping(scrape_mutex_);
  const MutexLock lock(node_mutex_);
  Status closed;
  if (const std::unique_ptr<RunningNode> node = std::exchange(node_, nullptr)) {
    if (failure().ok()) {
      node->hand_over();
    }
    closed = node->stop();
  }
  was_ready_ = false;
  WEIR_TRY(failure());
  return closed;
}

}  // namespace weir::log
