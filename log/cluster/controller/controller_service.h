#pragma once

#include "log/cluster/net/node_context.h"
#include "log/cluster/raft/quorum.h"

#include <atomic>
#include <functional>
#include <memory>
#include <vector>

namespace weir::log {

namespace protocol {
struct ControllerCall;
struct NodeHeartbeat;
struct NodeRegistration;
}  // namespace protocol

// Runs the cluster's controller while this node leads the quorum. Each request sees the effects of
// the earlier ones at once, but is answered only when they are committed. Nothing outlasts the
// leadership; senders repeat their requests to the next controller.
//
// Threading: confined to NodeContext::control.
class ControllerService {
 public:
  ControllerService(NodeContext& context, Quorum& quorum);
  ~ControllerService();
  void start();
  // From the quorum's listener.
  void on_applied();
  void on_leadership();

  // Thread-safe.
  void collect(std::vector<MetricSample>& samples) const;

 private:
  struct Term;

  template <class Message>
  void receive(const Peer& from, Message message);
  void handle(const Peer& from, const protocol::NodeRegistration& message);
  void handle(const Peer& from, const protocol::NodeHeartbeat& message);
  void handle(const Peer& from, const protocol::ControllerCall& call);

  bool is_in_office() const;
  void activate();
  void tick();
  void after_commit(std::function<void()> action);
  void propose_soon();
  void propose();
  void release_committed();
  void publish_metrics();

  NodeContext& context_;
  Quorum& quorum_;
  std::unique_ptr<Term> term_;  // null unless this node is the active controller
  NodeId former_leader_ = kNoNode;
  std::vector<std::function<void()>> early_;  // messages that came between election and activation
  bool is_proposal_posted_ = false;

  std::atomic<std::size_t> active_controllers_ = 0;
  std::atomic<std::size_t> offline_partitions_ = 0;
  std::atomic<std::size_t> imbalanced_partitions_ = 0;
  std::atomic<std::size_t> fenced_brokers_ = 0;
  std::atomic<std::size_t> active_brokers_ = 0;
  std::atomic<std::size_t> unclean_elections_ = 0;
};

}  // namespace weir::log
