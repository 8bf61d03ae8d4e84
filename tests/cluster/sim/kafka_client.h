#pragma once

#include "log/format/protocol/requests.h"
#include "tests/cluster/sim/sim_cluster.h"

#include <set>

namespace weir::log::sim {

// What the clients of one run share.
struct Clients {
  SimCluster& cluster;
  std::uint32_t loss_percent = 0;  // of requests and responses
  Duration pause = ms(200);        // the longest between two operations of a client
  bool are_stopping = false;       // they finish their operations and start no more
};

// Sends Kafka requests to simulated brokers. Like TCP, a connection keeps the order of requests, and
// a loss stalls it until the client times out and closes it.
class KafkaClient {
 public:
  // The response is null after a timeout or a disconnection.
  template <class Request>
  using Done = std::function<void(const typename Request::Response*)>;

  explicit KafkaClient(Clients& clients) : clients_(clients) {}

  // `node` may be kNoNode; the call then fails.
  template <class Request>
  void call(NodeId node, const Request& request, Done<Request> done, Duration timeout = ms(1200)) {
    const auto capped = versions_.find(Request::kInfo.key);
    protocol::MessageInfo api = Request::kInfo;
    api.version_max = capped == versions_.end() ? api.version_max : capped->second;
    send(node, api, protocol::encode(request, api.version_max), timeout,
         [then = std::move(done), version = api.version_max](const SharedSlice* body) {
           if (body == nullptr) {
             then(nullptr);
           } else {
             const auto response = protocol::decode<typename Request::Response>(*body, version);
             then(&response.value());
           }
         });
  }

  // Requests use the highest version, unless it is set here.
  void set_version(std::int16_t key, std::int16_t version) { versions_[key] = version; }

  // Some requests are held up until the client has timed out and gone on, and then still arrive.
  struct Delays {
    std::uint32_t percent = 0;
    std::set<std::int16_t> keys = {};
    // As through a proxy that shares its connections: they arrive on the client's latest one.
    bool shares_connections = false;
  };
  void set_delays(Delays delays) { delays_ = std::move(delays); }

  struct Route {
    NodeId leader = kNoNode;
    std::int32_t leader_epoch = -1;
    NodeIds replicas;
    Uuid topic_id;
  };
  const Route& route(const TopicPartition& name) { return routes_[name]; }
  // Asks a random node for the topic's metadata after a backoff, then calls `then` in any case.
  void refresh(const std::string& topic, Simulation::Action then);
  // Calls `then` with the coordinator of a group (type 0) or a transactional id (type 1) after a
  // backoff, or with kNoNode.
  void find_coordinator(std::int8_t type, const std::string& key, std::function<void(NodeId)> then);
  NodeId any_node() { return simulation().pick(clients_.cluster.nodes()).id(); }

 private:
  using RawDone = std::function<void(const SharedSlice*)>;
  struct Connection {
    NodeId node = kNoNode;
    std::int32_t life = 0;  // of the process that accepted it
    std::shared_ptr<BrokerConnection> accepted;
    std::map<std::int32_t, RawDone> waiting;  // by correlation id
    Duration last_arrival{0};
    bool is_stalled = false;
    bool is_closed = false;
  };
  using Link = std::shared_ptr<Connection>;

  Simulation& simulation() { return clients_.cluster.simulation(); }
  void send(NodeId node, const protocol::MessageInfo& api, const std::string& body,
            Duration timeout, RawDone done);
  void arrive_late(const Link& link, const SharedBytes& frame, Duration delay);
  void arrive(const Link& link, protocol::RequestFrame frame);
  void receive(const Link& link, std::int32_t id, bool has_tags, const Reply& reply);
  static void close(const Link& link);
  Duration backoff() { return simulation().between(ms(5), clients_.pause); }

  Clients& clients_;
  std::map<NodeId, Link> links_;
  std::map<TopicPartition, Route> routes_;
  std::map<std::int16_t, std::int16_t> versions_;
  Delays delays_;
  std::int32_t last_id_ = 0;
};

}  // namespace weir::log::sim
