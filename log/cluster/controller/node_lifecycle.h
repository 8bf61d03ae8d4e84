#pragma once

#include "log/cluster/controller/controller_client.h"

#include <functional>
#include <string>
#include <vector>

namespace weir::log {

namespace protocol {
struct NodeVerdict;
}

// Registers this node with the controller, sends its heartbeats and negotiates its shutdown.
//
// Threading: confined to NodeContext::control.
class NodeLifecycle {
 public:
  NodeLifecycle(NodeContext& context, Quorum& quorum);
  void start();
  // From the quorum's listener.
  void on_applied();
  void on_leadership();

  // The partitions that this node should not lead, because it cannot read records that followers
  // still need. Heartbeats report them until the next call; at most 10,000 of them.
  void set_unfit(std::vector<TopicPartition> partitions);
  // Moves this node's leaderships to other nodes, including that of the quorum. `done` runs once:
  // when the other active nodes know the new leaders, or when no controller can be reached.
  void shut_down(std::function<void()> done);

 private:
  enum class Phase { kRunning, kMovingLeaders, kLeavingQuorum, kStopped };

  void note_progress();
  void contact_controller();
  void send_registration();
  void send_heartbeat();
  void receive(const protocol::NodeVerdict& verdict);
  void note_duplicate(const std::string& cause);
  void fail_as_replaced();
  void poll_shutdown();
  void leave_quorum();
  void finish_if_handed_over();

  NodeContext& context_;
  Quorum& quorum_;
  Phase phase_ = Phase::kRunning;
  std::int64_t broker_epoch_ = -1;  // until this incarnation's registration is applied
  bool has_joined_ = false;
  std::int64_t replaced_broker_epoch_ = -1;
  std::int64_t sequence_ = 0;
  std::vector<TopicPartition> unfit_;
  MonotonicTime last_progress_ = {};  // a controller has answered, or metadata was committed
  // How long the current controller has refused this node as a duplicate, and when it last did.
  Duration refused_for_ = {};
  MonotonicTime last_refusal_ = {};
  MonotonicTime phase_deadline_ = {};
  std::vector<std::function<void()>> on_stopped_;
};

}  // namespace weir::log
