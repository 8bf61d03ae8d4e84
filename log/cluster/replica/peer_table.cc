#include "log/cluster/replica/peer_table.h"

namespace weir::log {

void PeerTable::set_brokers(const std::map<NodeId, BrokerImage>& brokers) {
  const MutexLock lock(mutex_);
  std::erase_if(nodes_, [&](const auto& node) { return !brokers.contains(node.first); });
  for (const auto& [id, broker] : brokers) {
    Entry& entry = nodes_[id];
    entry.state.broker_epoch = broker.broker_epoch;
    entry.state.is_active = broker.is_active();
    entry.incarnation = broker.incarnation_id;
    entry.rack = broker.rack;
  }
}

void PeerTable::note_contact(NodeId node, MonotonicTime now) {
  const MutexLock lock(mutex_);
  if (const auto found = nodes_.find(node); found != nodes_.end()) {
    found->second.state.last_heard = now;
  }
}

void PeerTable::note_disk_full(NodeId node, MonotonicTime until) {
  const MutexLock lock(mutex_);
  if (const auto found = nodes_.find(node); found != nodes_.end()) {
    found->second.state.disk_full_until = until;
  }
}

NodeIds PeerTable::nodes() const {
  const MutexLock lock(mutex_);
  NodeIds ids;
  for (const auto& [id, entry] : nodes_) {
    ids.push_back(id);
  }
  return ids;
}

PeerTable::State PeerTable::state(NodeId node) const {
  const MutexLock lock(mutex_);
  const auto found = nodes_.find(node);
  return found == nodes_.end() ? State() : found->second.state;
}

std::int64_t PeerTable::epoch_of(const Peer& peer) const {
  const MutexLock lock(mutex_);
  const auto found = nodes_.find(peer.id);
  const bool is_registered = found != nodes_.end() && found->second.incarnation == peer.incarnation;
  return is_registered ? found->second.state.broker_epoch : -1;
}

bool PeerTable::is_in_rack(NodeId node, const std::string& rack) const {
  const MutexLock lock(mutex_);
  const auto found = nodes_.find(node);
  return found != nodes_.end() && found->second.rack == rack;
}

}  // namespace weir::log
