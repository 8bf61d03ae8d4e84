#pragma once

#include "log/cluster/controller/controller_types.h"
#include "log/cluster/replica/peer_table.h"

#include <algorithm>
#include <optional>
#include <vector>

namespace weir::log {

// Decides the high watermark and the ISR changes of one partition during one leader epoch, as
// Kafka's Partition does. Pure: progress and time in, decisions out.
//
// Threading: confined to its owner.
class LeaderState {
 public:
  struct Settings {
    NodeId self = kNoNode;
    Duration lag_max{};
    Duration session_timeout{};
    Duration retry_backoff{};
  };
  struct Follower {
    NodeId id = kNoNode;
    std::int64_t broker_epoch = -1;  // of the incarnation that the offsets describe
    Offset log_start = kNoOffset;
    Offset validated_end = kNoOffset;  // its log equals the leader's up to here
    Offset durable_end = kNoOffset;
    MonotonicTime caught_up = kLongAgo;  // it has all that the leader had at that time
    bool was_at_end = false;
    bool has_full_disk = false;
    // Once it acknowledges `target`, it has caught up with `target_time`.
    Offset target = Offset(0);
    MonotonicTime target_time = kLongAgo;

    Offset acknowledged() const { return std::min(validated_end, durable_end); }
  };
  // The offsets of one copy of the log.
  struct Progress {
    Offset log_start;
    Offset high_watermark;
    Offset durable_end;
    Offset log_end;
  };
  struct Decision {
    Offset high_watermark;
    std::optional<std::vector<IsrChange::Member>> proposal = {};  // to send to the controller
  };

  // `epoch_start` is the log end at the start of the epoch.
  LeaderState(Settings settings, PartitionImage state, std::size_t min_isr, Offset epoch_start,
              MonotonicTime now);

  // Takes a later state of the same leader epoch from the metadata log. Only this commits an ISR.
  void set_metadata(PartitionImage state, std::size_t min_isr, MonotonicTime now);
  // Requires: the follower's log is a prefix of the leader's.
  void on_fetch(NodeId node, std::int64_t broker_epoch, const Progress& progress);
  // Ignored unless a fetch of the same incarnation preceded it.
  void on_ack(NodeId node, std::int64_t broker_epoch, Offset durable_end);
  // The controller's answer to the proposal that was made in `partition_epoch`.
  void on_reply(std::int32_t partition_epoch, std::int16_t code, MonotonicTime now);
  // Call it after each of the above, when the leader's log has changed, and periodically.
  Decision review(const Progress& own, const PeerTable& peers, MonotonicTime now);

  const Settings& settings() const { return settings_; }
  const PartitionImage& committed() const { return state_; }
  std::size_t min_isr() const { return min_isr_; }
  const std::vector<Follower>& followers() const { return followers_; }
  // Whether a follower is known to lack records below `end`.
  bool is_needed_below(Offset end) const;
  // The committed offsets below which every replica that can be elected is known to have this log,
  // and no other records after it. kNoOffset while one of them may still have to truncate.
  Offset replicated_end(Offset high_watermark) const;
  // Whether the controller can elect the node without an unclean election.
  bool may_be_elected(NodeId node) const {
    return is_in_maximal_isr(node) || has_node(state_.elr, node);
  }
  // No record from this offset on is committed. An earlier leader may have committed anything below
  // the start of the epoch (KAFKA-7128).
  Offset committed_bound(Offset high_watermark) const {
    return std::max(high_watermark, epoch_start_);
  }

 private:
  struct Pending {
    std::vector<IsrChange::Member> isr;
    bool is_in_flight = true;
  };

  Follower* find(NodeId node);
  Follower fresh_follower(NodeId node, MonotonicTime now) const;
  bool is_in_maximal_isr(NodeId node) const;
  bool is_lagging(const Follower& follower, MonotonicTime now) const;
  bool may_join(const Follower& follower, const PeerTable& peers, MonotonicTime now) const;
  NodeIds leaving_members(MonotonicTime now) const;
  Offset high_watermark(const Progress& own, const PeerTable& peers, MonotonicTime now) const;
  std::optional<std::vector<IsrChange::Member>> wanted_isr(Offset committed_end,
                                                           const PeerTable& peers,
                                                           MonotonicTime now) const;

  Settings settings_;
  Offset epoch_start_;
  PartitionImage state_;
  std::size_t min_isr_ = 1;
  std::vector<Follower> followers_;
  // The change that the controller may have committed in the current partition epoch.
  std::optional<Pending> pending_;
  MonotonicTime next_proposal_ = kLongAgo;
};

}  // namespace weir::log
