#include "log/cluster/replica/full_disk_service.h"

#include "log/format/protocol/replica_messages.h"

#include <chrono>

namespace weir::log {

FullDiskService::FullDiskService(NodeContext& context, ReplicaSet& replicas)
    : context_(context), replicas_(replicas) {
  context.messenger.on<protocol::ReplicaDiskFull>(
      context.replication, [this](const Peer& from, const protocol::ReplicaDiskFull& message) {
        constexpr auto kValidity = std::chrono::seconds(3);  // outlasts a lost message
        PeerTable& peers = replicas_.peers();
        if (peers.epoch_of(from) == message.broker_epoch) {
          peers.note_disk_full(from.id, context_.clock.monotonic() + kValidity);
        }
      });
}

bool FullDiskService::check() {
  for (const auto& [key, replica] : replicas_.all()) {
    if (replica.view() != nullptr && replica.view()->take_no_space()) {
      context_.directory.note_no_space();
    }
  }
  const Status writable = context_.directory.write_status();
  if (writable.ok() || writable.error().code() != Errc::kNoSpace) {
    return false;
  }
  for (const NodeId node : replicas_.peers().nodes()) {
    if (node != context_.id() && replicas_.broker_epoch() >= 0) {
      context_.messenger.send(node, protocol::ReplicaDiskFull{replicas_.broker_epoch()});
    }
  }
  return true;
}

}  // namespace weir::log
