#pragma once

#include "log/directory/log_directory.h"
#include "log/server/shared/client_log.h"

#include <weir/log/shared_log.h>

#include <fmt/format.h>

#include <utility>

namespace weir::log {

// The SharedLog of a process that opened the directory of a running node: a client of its cluster.
// Threading: thread-safe.
class NodeGuestLog final : public ClientLog {
 public:
  // Errors: as KafkaBackend::open().
  static Result<std::unique_ptr<SharedLog>> connect(const std::string& path, NodeAccess access) {
    auto client = KafkaBackend::open(access.bootstrap_servers, access.kafka_options);
    if (!client.ok()) {
      return std::move(client).error().with_context(
          fmt::format("{} is a node of cluster {}", path, access.cluster_id));
    }
    return std::unique_ptr<SharedLog>(
        new NodeGuestLog(path, std::move(access), std::move(*client)));
  }

  const std::string& state_directory() const override { return state_directory_; }
  Status close() override { return {}; }
  const NodeAccess* node_access() const override { return &access_; }

 private:
  NodeGuestLog(const std::string& path, NodeAccess access, std::unique_ptr<KafkaBackend> backend)
      : state_directory_(DirectoryLayout(path).state),
        access_(std::move(access)),
        client_(std::move(backend)) {}
  Backend& client() override { return *client_; }

  const std::string state_directory_;
  const NodeAccess access_;
  const std::unique_ptr<KafkaBackend> client_;
};

}  // namespace weir::log
