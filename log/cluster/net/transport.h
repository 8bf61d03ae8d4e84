#pragma once

#include "log/format/metadata/partition_image.h"

#include <weir/runtime/bytes.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace weir::log {

// One process of a cluster.
struct Peer {
  NodeId id = kNoNode;
  Uuid directory;    // changes when the disk is replaced
  Uuid incarnation;  // changes at every start
  std::string address;
  Uuid formation = {};  // of its cluster, when it sent the message; zero before it has joined one
};

// Message types below this one are the quorum's.
inline constexpr std::int16_t kQuorumTypesEnd = 200;
// Message types from this one on carry records. They travel on a connection of their own, so that
// they do not delay elections and heartbeats.
inline constexpr std::int16_t kFirstBulkType = 400;
inline constexpr std::size_t kNodeMessageBytesMax = 128U << 20U;

// Port: messages between the nodes of one cluster. A message can be lost, delayed, reordered or
// duplicated, also across restarts of either node, but it is never changed.
//
// Threading: thread-safe. No call blocks, except stop().
class Transport {
 public:
  // Called on any thread. They must not block.
  struct Receiver {
    std::function<void(const Peer& from, std::int16_t type, SharedSlice body)> on_message;
    // A running cluster refuses this node: its cluster id is wrong, or its node id is in use.
    std::function<void(const Error& cause)> on_refused;
  };

  virtual ~Transport() = default;
  virtual void start(Peer self, Receiver receiver) = 0;
  // No callback runs afterwards.
  virtual void stop() = 0;
  // The address of a node that has contacted this one is known without this call.
  virtual void set_address(NodeId node, const std::string& address) = 0;
  // This node has registered. From now on it is never the one that is refused.
  virtual void set_established() = 0;
  // Receivers see it as Peer::formation of the messages that are sent from now on.
  virtual void set_formation(const Uuid& formation) = 0;
  // The message is dropped if the node is unreachable or its send queue is full.
  virtual void send(NodeId to, std::int16_t type, std::vector<SharedSlice> body) = 0;
};

}  // namespace weir::log
