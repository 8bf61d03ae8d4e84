#pragma once

#include "log/backup/backup_cut.h"
#include "log/server/admin/server_session.h"

#include <map>
#include <memory>

namespace weir::log::admin {

// Takes cuts of a server or a cluster, and reads them, over one connection to each node.
//
// Threading: confined to its owner. It uses a thread for each node during a cut.
class RemoteBackupSource final : public backup::BackupSource {
 public:
  // `addresses` are bootstrap servers, or one Channel::kUnixPrefix and path.
  RemoteBackupSource(std::vector<std::string> addresses, ClientSecurity security, Duration timeout)
      : addresses_(std::move(addresses)), security_(std::move(security)), timeout_(timeout) {}

  Result<backup::Cut> take_cut() override;
  Result<protocol::Records> read(const backup::CutLog& log, Offset from,
                                 std::size_t bytes_max) override;

 private:
  struct Node {
    std::string address;
    std::unique_ptr<ServerSession> session = nullptr;
    Status state = {};  // not ok once the node has dropped out of the cut
    backup::NodeReport report = {};
  };

  Status connect_bootstrap();
  Status list_nodes(Node bootstrap);
  Status connect(Node& node) const;
  // Runs `step` at once on all nodes that are still in the cut.
  void on_all_nodes(const std::function<Status(Node&)>& step);
  // Adds the failure of a node, which is the likely cause.
  Error explained(Error failure) const;

  const std::vector<std::string> addresses_;
  const ClientSecurity security_;
  const Duration timeout_;
  std::size_t next_address_ = 0;
  std::map<NodeId, Node> nodes_;
};

}  // namespace weir::log::admin
