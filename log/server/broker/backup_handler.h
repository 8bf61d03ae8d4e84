#pragma once

#include "log/format/protocol/backup_messages.h"
#include "log/server/broker/call.h"

#include <memory>

namespace weir::log {
class BackupHold;
namespace backup {
class PinRegistry;
}
}  // namespace weir::log

namespace weir::log::broker {

// Takes a cut for `weir backup`, and serves its batches. A connection has one cut, whose files stay
// on the disk until they are read, it takes another or it closes.
class BackupHandler {
 public:
  BackupHandler(LogDirectory& directory, const BrokerOptions& options);

  void serve(const protocol::BackupRequest& request, Call& call) const;

 private:
  void hold(Call& call) const;
  void confirm(Call& call) const;

  LogDirectory& directory_;
  const std::shared_ptr<backup::PinRegistry> registry_;
  const std::shared_ptr<BackupHold> cluster_hold_;  // null outside a cluster
};

}  // namespace weir::log::broker
