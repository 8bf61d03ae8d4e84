#pragma once

#include "log/cluster/replica/fetch_session.h"
#include "log/cluster/replica/isr_updater.h"
#include "log/cluster/replica/replica_set.h"

#include <map>
#include <optional>

namespace weir::log {

// Serves the fetch sessions and takes the acknowledgements of this node's followers. A request is
// held until there is something to send. A partition whose leader epoch differs from the follower's
// stays in the session, and is served as soon as the metadata makes them agree.
//
// Threading: confined to NodeContext::replication.
// Bounds:    one session for each registered node.
class FetchService {
 public:
  FetchService(NodeContext& context, ReplicaSet& replicas, IsrUpdater& isr);

  // The log or the metadata of this leader has changed. Call flush() after the last one.
  void on_change(Replica& replica, MonotonicTime now);
  void flush();
  // Answers the requests that have waited long enough, and drops abandoned sessions.
  void tick(MonotonicTime now);
  // Drops the sessions of incarnations that are no longer registered.
  void on_brokers();
  void clear() { followers_.clear(); }

  std::uint64_t bytes_out() const { return bytes_out_; }

 private:
  using Data = protocol::ReplicaFetchResponse::ReplicaFetchData;
  struct Follower {
    FetchSession session;
    MonotonicTime requested{};
    MonotonicTime responded{};
    bool has_news_timer = false;
  };
  enum class Reply { kIfNotEmpty, kAlways };

  bool accept(const Peer& from, std::int64_t broker_epoch, MonotonicTime now);
  void on_request(const Peer& from, const protocol::ReplicaFetchRequest& request);
  void on_ack(const Peer& from, const protocol::ReplicaAck& ack);
  void refuse(NodeId node, const protocol::ReplicaFetchRequest& request, std::int16_t code);
  Replica* leader_for(NodeId node, const FetchPosition& position);
  bool admit(Replica& replica, NodeId node, const FetchPosition& position) const;
  void examine(NodeId node, FetchSession& session, const ReplicaKey& key, MonotonicTime now);
  void confirm_leaderships(NodeId node, const Follower& follower);
  void serve(NodeId node, Follower& follower);
  void respond(NodeId node, Follower& follower, Reply reply);
  std::optional<Data> answer(NodeId node, FetchPosition& position, std::size_t bytes_max);
  // Returns false if the follower may have lost its hold on deletions during the read.
  bool add_records(Replica& replica, NodeId node, FetchPosition position, std::size_t bytes_max,
                   Data& data);

  NodeContext& context_;
  ReplicaSet& replicas_;
  IsrUpdater& isr_;
  std::map<NodeId, Follower> followers_;
  std::uint64_t bytes_out_ = 0;
};

}  // namespace weir::log
