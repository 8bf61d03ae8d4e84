#pragma once

#include "log/format/metadata/partition_image.h"

#include <weir/runtime/clock.h>

#include <map>
#include <optional>

namespace weir::log::control {

// When the active controller last heard from each node. None of this is in the metadata log.
//
// Threading: confined to its owner.
class BrokerSessions {
 public:
  struct Session {
    MonotonicTime last_contact = {};
    bool is_assumed = false;     // this controller has not heard from the node itself
    std::int64_t sequence = -1;  // of the latest heartbeat
    Offset metadata_offset = kNoOffset;
    // What the active nodes must have applied before this one may stop.
    std::optional<Offset> shutdown_offset = {};
  };

  BrokerSessions(Duration timeout, MonotonicTime now) : timeout_(timeout), now_(now) {}

  // Call it several times per timeout. A longer gap means that the controller itself was paused,
  // and most of it is not held against the nodes.
  void advance(MonotonicTime now);
  MonotonicTime now() const { return now_; }

  // For a new controller. The node has at least a quarter of the timeout to make contact.
  void assume(NodeId node, MonotonicTime last_contact);
  // Starts the session if there is none.
  Session& touch(NodeId node);
  void end(NodeId node) { sessions_.erase(node); }
  // Null if there is none, or it has expired.
  const Session* live(NodeId node) const;
  // Whether `sequence` is that of a duplicated or overtaken heartbeat.
  bool is_outdated(NodeId node, std::int64_t sequence) const;

 private:
  const Duration timeout_;
  MonotonicTime now_;
  std::map<NodeId, Session> sessions_;
};

}  // namespace weir::log::control
