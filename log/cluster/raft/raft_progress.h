#pragma once

#include "log/cluster/raft/raft_state.h"

#include <deque>
#include <optional>

namespace weir::log {

// A leader's replication to one voter or observer. Batches are pipelined until the follower rejects
// one; empty probes then find where the logs agree. A heartbeat reveals any lost message.
//
// Threading: confined to its owner.
class RaftProgress {
 public:
  RaftProgress(RaftState& state, const VoterKey& key, Offset next)
      : state_(state), key_(key), next_(next), heard_(state.now) {}

  void receive(const protocol::RaftAck& ack);
  void receive(const protocol::RaftReject& reject);
  void receive(const protocol::RaftSnapshotReply& reply);
  // Sends new batches and a new commit offset, as far as the window allows.
  void replicate();
  void heartbeat();

  // Durable on the follower; kNoOffset until it has answered.
  Offset match() const { return match_; }
  // The last answer, or else when this object was made.
  MonotonicTime heard() const { return heard_; }
  Duration silence() const { return state_.now - heard_; }
  bool is_responsive() const {
    return match_ != kNoOffset && silence() < state_.config.election_timeout;
  }
  bool is_retired() const { return is_retired_; }
  // Set if the follower is configured as a voter.
  const std::optional<Voter>& candidacy() const { return candidacy_; }

 private:
  bool needs_snapshot() const { return next_ < state_.log.start(); }
  void send_append(std::vector<SharedSlice> batches);
  void send_snapshot();

  RaftState& state_;
  const VoterKey key_;
  Offset next_;
  Offset match_ = kNoOffset;
  Offset unknown_end_;  // zero unless the follower's last answer did not fit this log
  Offset sent_commit_;
  bool is_probing_ = false;
  std::deque<Offset> in_flight_;  // the end of each message
  Offset snapshot_end_;
  std::int64_t snapshot_position_ = 0;
  MonotonicTime heard_;
  bool is_retired_ = false;
  std::optional<Voter> candidacy_;
};

}  // namespace weir::log
