#pragma once

#include "log/cluster/replica/fetch_client.h"
#include "log/cluster/replica/replica_set.h"

#include <map>
#include <set>

namespace weir::log {

// Copies the logs of this node's followers from their leaders. It fetches again right after an
// append, and acknowledges separately once the records are durable.
//
// Threading: confined to NodeContext::replication.
class Fetcher {
 public:
  Fetcher(NodeContext& context, ReplicaSet& replicas);

  // These three require a follower. Call flush() after the last one.
  void add(Replica& replica);
  void remove(Replica& replica);
  void on_change(Replica& replica);
  // Restarts the sessions with leaders that have restarted.
  void on_brokers();
  // Sends the requests and acknowledgements that are due. Also call it periodically.
  void flush();
  // Adopts the leaders' log starts, and saves them together on NodeContext::maintenance.
  void advance_log_starts();

  std::uint64_t bytes_in() const { return bytes_in_; }
  std::uint64_t recopy_count() const { return recopy_count_; }

 private:
  using Data = protocol::ReplicaFetchResponse::ReplicaFetchData;
  struct Leader {
    FetchClient client;
    std::int64_t broker_epoch = -1;
    protocol::ReplicaAck unsent = {};
  };

  Leader& leader_of(const Replica& replica);
  void send(NodeId node, Leader& leader);
  FetchPosition position_of(const ReplicaKey& key);
  void on_response(const Peer& from, const protocol::ReplicaFetchResponse& response);
  // Pauses the partition until a later task has applied `data`, which removes records.
  void defer_cut(Replica& replica, const Data& data);
  void apply_next_cut();
  Status apply(Replica& replica, const Data& data);
  Status recopy(Replica& replica, const Data& data);
  Status append(Replica& replica, const Data& data);
  void back_off(Replica& replica, const Error& cause);
  void on_starts_saved(const std::vector<ReplicaKey>& keys, const Status& saved);

  NodeContext& context_;
  ReplicaSet& replicas_;
  std::map<NodeId, Leader> leaders_;  // never erased, so that session ids keep increasing
  std::map<ReplicaKey, Data> deferred_cuts_;
  bool is_cut_posted_ = false;
  std::set<ReplicaKey> late_starts_;
  bool is_saving_starts_ = false;
  std::uint64_t bytes_in_ = 0;
  std::uint64_t recopy_count_ = 0;
};

}  // namespace weir::log
