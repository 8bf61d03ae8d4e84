#pragma once

#include "log/client/embedded/maintained_directory.h"
#include "log/cluster/node/cluster_node.h"
#include "log/server/socket/socket_server.h"

#include <weir/log/shared_log.h>

#include <functional>
#include <memory>

namespace weir::log {

// A cluster node with its real directory, threads, transport and server.
// Threading: one thread at a time.
class RunningNode {
 public:
  // `on_failure` is called at most once, on any thread; call stop() from another one.
  // Errors: as SharedLog::open().
  static Result<std::unique_ptr<RunningNode>> start(const std::string& path,
                                                    const SharedLogOptions& options,
                                                    std::function<void(const Error&)> on_failure);

  const NodeAccess& access() const { return access_; }
  const Server& server() const { return *server_; }
  // What the node is waiting for; empty if it is registered and not fenced.
  std::string waits_for() const;
  // The same, but it also waits for the nodes that a topic with the default replicas needs.
  std::string clients_wait_for() const;
  // A controlled shutdown, after which clients receive their last responses. The wait is bounded.
  void hand_over();
  // Closes the directory cleanly. Only the destructor may follow.
  Status stop();

 private:
  RunningNode() = default;
  // The lines that the node adds to /health.
  std::string health_problems() const;
  void store_topic_defaults(ClusterNode& node, bool has_warned);
  Status start_parts(const Membership& membership, ServerConfig config,
                     std::function<void(const Error&)> on_failure);

  // In the order in which they depend on each other.
  std::unique_ptr<MaintainedDirectory> directory_;
  std::unique_ptr<TcpTransport> transport_;
  const std::unique_ptr<Executor> control_ = make_asio_executor(1);
  const std::unique_ptr<Executor> replication_ = make_asio_executor(1);
  const std::unique_ptr<Executor> coordination_ = make_asio_executor(1);
  const std::unique_ptr<Executor> maintenance_ = make_asio_executor(1);
  std::unique_ptr<ClusterNode> node_;
  std::unique_ptr<SocketServer> server_;
  NodeAccess access_;
};

}  // namespace weir::log
