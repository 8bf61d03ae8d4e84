#include "log/server/admin/backup_source.h"

#include "log/backup/backup_retry.h"
#include "log/format/metadata/features.h"
#include "log/format/protocol/error_codes.h"

#include <algorithm>
#include <future>

namespace weir::log::admin {
namespace {

using protocol::BackupRequest;
using protocol::BackupResponse;

// A node that hangs must leave time for another cut without it.
constexpr std::chrono::seconds kNodeTimeout(5);

Result<BackupResponse> call_backup(ServerSession& server, const BackupRequest& request,
                                   Duration timeout) {
  server.set_timeout(timeout);
  WEIR_TRY_ASSIGN(BackupResponse response, server.call_version<BackupResponse>(request, 0));
  std::string message = response.error_message.value_or("");
  switch (response.error_code) {
    case protocol::error::kNone:
      return response;
    case protocol::error::kCorruptMessage:
      return Error(Errc::kCorrupt, std::move(message));
    case protocol::error::kUnsupportedVersion:
      return Error(Errc::kUnsupported, std::move(message));
    case protocol::error::kClusterAuthorizationFailed:
      return Error(Errc::kUnauthorized, std::move(message));
    default:
      return Error(Errc::kUnavailable, std::move(message));
  }
}

BackupRequest backup_request(backup::Action action) {
  return {.action = static_cast<std::int8_t>(action)};
}

// Any other server would close the connection.
Status check_serves_backups(ServerSession& server) {
  WEIR_TRY_ASSIGN(const auto versions,
                  server.call(protocol::ApiVersionsRequest{"weir-backup", "0"}));
  if (std::ranges::none_of(versions.supported_features,
                           [](const auto& feature) { return feature.name == kWeirFeature; })) {
    return Error(Errc::kUnsupported,
                 "it is not Weir 0.3 or later; upgrade it, or copy topics with `weir mirror`");
  }
  return {};
}

Status with_server_address(Status status, const std::string& address) {
  return status.ok() ? Status()
                     : std::move(status).error().with_context(fmt::format("server {}", address));
}

}  // namespace

Status RemoteBackupSource::connect(Node& node) const {
  if (node.session != nullptr) {
    return {};
  }
  WEIR_TRY_ASSIGN(node.session, ServerSession::open(node.address, security_, kNodeTimeout));
  return check_serves_backups(*node.session);
}

// Each cut starts with another server, because one that is cut off lists outdated nodes.
Status RemoteBackupSource::connect_bootstrap() {
  Status failure;
  for (std::size_t tried = 0; tried < addresses_.size(); ++tried) {
    const std::string& address = addresses_[next_address_++ % addresses_.size()];
    Node bootstrap{address};
    failure = connect(bootstrap);
    failure =
        with_server_address(failure.ok() ? list_nodes(std::move(bootstrap)) : failure, address);
    if (failure.ok() || !backup::is_outage(failure.error())) {
      break;
    }
  }
  return failure;
}

Status RemoteBackupSource::list_nodes(Node bootstrap) {
  WEIR_TRY_ASSIGN(const auto cluster, bootstrap.session->call(protocol::DescribeClusterRequest()));
  WEIR_TRY(check_code(cluster.error_code, cluster.error_message, "list the nodes"));
  if (cluster.brokers.size() == 1) {  // its advertised address may be of no use
    nodes_.emplace(cluster.brokers[0].broker_id, std::move(bootstrap));
    return {};
  }
  for (const auto& broker : cluster.brokers) {
    const bool is_ipv6 = broker.host.find(':') != std::string::npos;
    nodes_.emplace(broker.broker_id,
                   Node{is_ipv6 ? fmt::format("[{}]:{}", broker.host, broker.port)
                                : fmt::format("{}:{}", broker.host, broker.port)});
  }
  return {};
}

void RemoteBackupSource::on_all_nodes(const std::function<Status(Node&)>& step) {
  std::vector<std::future<void>> running;  // their destructors wait
  for (auto& entry : nodes_) {
    if (Node& node = entry.second; node.state.ok()) {
      running.push_back(std::async(std::launch::async, [&step, &node] {
        node.state = with_server_address(step(node), node.address);
      }));
    }
  }
}

Result<backup::Cut> RemoteBackupSource::take_cut() {
  nodes_.clear();
  WEIR_TRY(connect_bootstrap());
  on_all_nodes([this](Node& node) { return connect(node); });
  // A directory opens its partitions first, which may take long.
  const Duration hold_timeout = nodes_.size() > 1 ? kNodeTimeout : timeout_;
  on_all_nodes([hold_timeout](Node& node) {
    return call_backup(*node.session, backup_request(backup::Action::kHold), hold_timeout).status();
  });
  on_all_nodes([this](Node& node) -> Status {
    WEIR_TRY_ASSIGN(node.report,
                    call_backup(*node.session, backup_request(backup::Action::kConfirm), timeout_));
    return {};
  });
  std::vector<backup::NodeReport> reports;
  for (auto& [id, node] : nodes_) {
    if (!node.state.ok() && (nodes_.size() == 1 || !backup::is_outage(node.state.error()))) {
      return node.state.error();
    }
    if (node.state.ok() && node.report.node_id == id) {
      reports.push_back(std::move(node.report));
    }
  }
  Result<backup::Cut> cut = backup::assemble_cut(reports);
  return cut.ok() ? std::move(cut) : explained(std::move(cut).error());
}

Error RemoteBackupSource::explained(Error failure) const {
  for (const auto& [id, node] : nodes_) {
    if (!node.state.ok()) {
      return {failure.code(),
              fmt::format("{} ({})", failure.message(), node.state.error().message())};
    }
  }
  return failure;
}

Result<protocol::Records> RemoteBackupSource::read(const backup::CutLog& log, Offset from,
                                                   std::size_t bytes_max) {
  const Node& node = nodes_.at(log.node);
  BackupRequest request = backup_request(backup::Action::kRead);
  request.topic_id = log.topic_id;
  request.partition = log.name.partition.value();
  request.offset = from.value();
  request.max_bytes = static_cast<std::int32_t>(std::min<std::size_t>(bytes_max, INT32_MAX));
  Result<BackupResponse> response = call_backup(*node.session, request, timeout_);
  WEIR_TRY(with_server_address(response.status(), node.address));
  return std::move(response->records);
}

}  // namespace weir::log::admin
