#pragma once

#include "log/cluster/net/node_context.h"
#include "log/cluster/replica/replica.h"

#include <functional>
#include <map>
#include <memory>
#include <unordered_map>

namespace weir::log {

// The replicas of this node, their views, and their access to the ReplicaStore.
//
// Threading: confined to NodeContext::replication, except as noted.
class ReplicaSet {
 public:
  ReplicaSet(NodeContext& context, ChangeQueue::Handler on_changes);

  PeerTable& peers() { return *peers_; }
  // Of this incarnation; -1 while it is not registered.
  std::int64_t broker_epoch() const { return broker_epoch_; }
  void set_brokers(const std::map<NodeId, BrokerImage>& brokers);

  std::map<ReplicaKey, Replica>& all() { return replicas_; }
  // Each is null if there is no such replica.
  Replica* find(const ReplicaKey& key);
  Replica* find_leader(const ReplicaKey& key, LeaderEpoch epoch);

  // Opens the log and publishes the view. Errors: as ReplicaStore::open() and Replica::take_role().
  Status take_role(Replica& replica);
  void end_role(Replica& replica);

  // As ReplicaStore's. These two require a follower. Also: as check_unreserved().
  Status truncate_to(Replica& replica, Offset end);
  Status restart_at(Replica& replica, Offset start, const ReplicaStore::History& history = {});
  // Gives one log to a task on NodeContext::maintenance, which calls the store directly, or takes it
  // back. Meanwhile the log can be read and appended to, but nothing can be removed from it.
  void set_reserved(std::optional<ReplicaKey> key);
  // Thread-safe. Errors: kUnavailable.
  Status check_unreserved(const Partition& log) const;
  // Runs `call` while no other such call is running and no log becomes reserved. Thread-safe.
  Status with_store(const std::function<Status(ReplicaStore&)>& call);
  // Stops the node if `error` is a disk failure.
  void fail_if_fatal(const Error& error) const;

  // Thread-safe. Null if the partition has no role here.
  std::shared_ptr<EpochView> view(const TopicPartition& name) const;

 private:
  Status renew_view(Replica& replica, const std::function<Status(ReplicaStore&)>& change);
  void publish(const Replica& replica);

  NodeContext& context_;
  const std::shared_ptr<PeerTable> peers_ = std::make_shared<PeerTable>();
  const EpochView::Node node_;
  std::int64_t broker_epoch_ = -1;
  std::map<ReplicaKey, Replica> replicas_;

  Mutex store_mutex_;  // held during I/O, because calls for one log must not overlap
  mutable Mutex views_mutex_;
  std::optional<ReplicaKey> reserved_ WEIR_GUARDED_BY(views_mutex_);
  std::unordered_map<TopicPartition, std::shared_ptr<EpochView>> views_
      WEIR_GUARDED_BY(views_mutex_);
};

}  // namespace weir::log
