#pragma once

#include "log/cluster/controller/broker_sessions.h"
#include "log/cluster/controller/controller_state.h"

namespace weir::log::control {

struct Registration {
  BrokerImage node;  // without a broker epoch
  // The registration that this one replaces. A dead incarnation cannot know that of its successor.
  std::int64_t replaced_broker_epoch = -1;
  std::int64_t clean_shutdown_epoch = -1;
  std::int16_t weir_level_max = kWeirLevel;
};

struct Heartbeat {
  NodeId node = kNoNode;
  std::int64_t broker_epoch = -1;
  std::int64_t sequence = 0;
  Offset metadata_offset;
  bool wants_shutdown = false;
  std::set<TopicPartition> unfit = {};
};

struct Verdict {
  ControllerResult result = {};
  bool may_stop = false;
};

// Registers, fences and unfences nodes, and moves their leaderships. A node leaves the ISRs before
// the record that makes it inactive, and is elected only after the one that makes it active.
//
// Threading: confined to its owner.
class BrokerControl {
 public:
  // Every registered node counts as just seen.
  BrokerControl(ControllerState& state, MonotonicTime now);
  // Shortens the first session of a node that is known to have been silent.
  void note_silence(NodeId node, MonotonicTime since) { sessions_.assume(node, since); }

  // Errors: DUPLICATE_BROKER_REGISTRATION, STALE_BROKER_EPOCH, INVALID_REQUEST,
  // UNSUPPORTED_VERSION.
  ControllerResult register_node(Registration request, MonotonicTime now);
  // Errors: BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH.
  Verdict heartbeat(Heartbeat beat, MonotonicTime now);
  void fence_expired(MonotonicTime now);
  ControllerResult unregister_node(NodeId node, CallFlags flags = {});

  // Errors: BROKER_ID_NOT_REGISTERED, STALE_BROKER_EPOCH.
  ControllerResult check_epoch(NodeId node, std::int64_t broker_epoch) const;
  // Shortly after the controller's start: the voters that are about to become active. New
  // partitions should wait for them.
  NodeIds starting_voters() const;

 private:
  enum class Loss { kPageCache, kDisk };

  ControllerResult check_successor(const BrokerImage& present, const Registration& request) const;
  void evict(const NodeIds& nodes);
  void fence(const NodeIds& nodes);
  void unfence(NodeId node);
  void distrust(NodeId node, Loss loss);
  bool continue_shutdown(NodeId node, BrokerSessions::Session& session);

  ControllerState& state_;
  BrokerSessions sessions_;
  const MonotonicTime started_;
};

}  // namespace weir::log::control
