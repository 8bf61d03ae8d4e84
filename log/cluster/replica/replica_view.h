#pragma once

#include "log/storage/partition/partition_view.h"

namespace weir::log {

// kUnconfirmed becomes one of the others within broker.session.timeout.ms.
enum class Leadership : std::uint8_t { kConfirmed, kUnconfirmed, kInDoubt };

// A replica for the duration of one leader epoch. When the epoch ends, the view's offsets stop
// changing, its waiters are notified, and health(), append() and read() fail with kClosed. A record
// is therefore committed if the high watermark of the view that appended it passes it. A leader's
// view continues if only the number of its epoch rises, as in an ordered growth.
//
// append() also fails with kClosed on a follower, and with kUnavailable if
// AppendOptions::requires_min_isr and too few in-sync replicas are reachable. Waiters are notified
// when the high watermark or the durable end moves.
//
// Threading: thread-safe.
class ReplicaView : public PartitionView {
 public:
  virtual bool is_leader() const = 0;
  virtual bool has_other_replicas() const = 0;
  // Whether clients should look for the leader elsewhere: the node's QuorumLease has lapsed, the
  // partition has other replicas, and this is not a leader that hears from enough of them. It can
  // become false again within the epoch, and the other methods ignore it.
  virtual bool is_cut_off() const = 0;
  // On a leader: whether no other node has committed records before that time, which is not in the
  // future. Without contact to the controller, only later fetches of the followers can confirm it.
  virtual Leadership leadership_at(MonotonicTime time) const = 0;
  // On a leader: whether the high watermark has reached the start of its epoch. Until then, an
  // earlier leader may have committed more.
  virtual bool has_current_high_watermark() const = 0;
  // KIP-392, on a leader: an active in-sync follower in `rack` that can serve `offset`. kNoNode if
  // there is none, or if the leader is in that rack.
  virtual std::int32_t preferred_read_replica(const std::string& rack, Offset offset) const = 0;
};

}  // namespace weir::log
