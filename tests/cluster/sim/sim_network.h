#pragma once

#include "log/cluster/net/messenger.h"
#include "tests/cluster/sim/simulation.h"

#include <set>

namespace weir::log::sim {

struct Envelope {
  Peer from;
  NodeId to = kNoNode;
  std::int16_t type = 0;
  SharedSlice body;

  // nullopt if this is another message.
  template <class Message>
  std::optional<Message> as() const {
    if (type != Message::kInfo.key) {
      return std::nullopt;
    }
    protocol::WireReader in(body, 0, true, protocol::WireMode::kRecord);
    Message message;
    in.read(message);
    return message;
  }
  template <class Message>
  void replace(const Message& message) {
    protocol::WireWriter out(0, true, protocol::WireMode::kRequest);
    out.write(message);
    body = join_slices(out.slices());
  }
};

class SimTransport;

// The links between the nodes.
class SimNetwork {
 public:
  struct Faults {
    std::uint32_t loss_percent = 0;
    std::uint32_t duplicate_percent = 0;  // a copy arrives up to 8 s later
    std::uint32_t late_percent = 0;       // the message takes up to 2 s
    Duration delay = us(500);             // the usual maximum
    bool reorders = false;
  };

  explicit SimNetwork(Simulation& simulation) : simulation_(simulation) {}

  void set_faults(const Faults& faults) { faults_ = faults; }
  // Drops the messages in this direction.
  void cut(NodeId from, NodeId to) { cuts_.emplace(from, to); }
  void reconnect() { cuts_.clear(); }
  // Each tap sees every message that is sent, in the order of these calls, and may change it.
  void add_tap(std::function<void(Envelope&)> tap) { taps_.push_back(std::move(tap)); }

 private:
  friend class SimTransport;
  using Link = std::pair<NodeId, NodeId>;
  void send(Envelope envelope);
  void deliver(const Envelope& envelope);

  Simulation& simulation_;
  Faults faults_;
  std::set<Link> cuts_;
  std::map<Link, Duration> last_arrival_;
  std::map<NodeId, SimTransport*> started_;
  std::vector<std::function<void(Envelope&)>> taps_;
};

// The transport of one process. Like the real one, it reaches only nodes whose address it knows.
class SimTransport final : public Transport {
 public:
  // Nothing is sent while `is_dead` returns true.
  SimTransport(SimNetwork& network, std::function<bool()> is_dead)
      : network_(network), is_dead_(std::move(is_dead)) {}

  void start(Peer self, Receiver receiver) override;
  void stop() override { network_.started_.erase(self_.id); }
  void set_address(NodeId node, const std::string& /*address*/) override { known_.insert(node); }
  void set_established() override {}
  void set_formation(const Uuid& formation) override { self_.formation = formation; }
  void send(NodeId to, std::int16_t type, std::vector<SharedSlice> body) override;

 private:
  friend class SimNetwork;
  SimNetwork& network_;
  const std::function<bool()> is_dead_;
  Peer self_;
  Receiver receiver_;
  std::set<NodeId> known_;
};

}  // namespace weir::log::sim
