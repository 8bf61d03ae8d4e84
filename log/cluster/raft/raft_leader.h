#pragma once

#include "log/cluster/raft/raft_progress.h"

#include <deque>
#include <map>
#include <optional>
#include <utility>

namespace weir::log {

// The leader of one epoch: appends, commits, changes the voters and hands over.
//
// Threading: confined to its owner. Bounds: kObserversMax observers.
class RaftLeader {
 public:
  static constexpr std::size_t kObserversMax = 1000;

  // Appends the LEADER_CHANGE batch. `voters` are those of the election, with directory ids.
  RaftLeader(RaftState& state, const VoterSet& voters, const NodeIds& granting);

  // Errors: kUnavailable.
  Result<Offset> propose(SharedBytes batch);
  // Errors: kNotFound, kInvalidArgument, kUnavailable.
  Status remove_voter(NodeId id);
  // Accepts no more proposals. False, and no effect, if no other voter can take over.
  bool begin_handover();

  void add_observer(const VoterKey& key);
  // Null if it is neither a voter nor a known observer.
  RaftProgress* find(const VoterKey& key);
  // Draws the consequences of the last input.
  void advance();
  void heartbeat();

  // It has lost its majority, cannot write, is no voter any more, or its handover timed out.
  bool must_resign() const;
  // The end of the LEADER_CHANGE batch.
  Offset first_end() const { return first_end_; }
  const std::map<VoterKey, RaftProgress>& followers() const { return followers_; }

 private:
  bool append(SharedBytes batch, VoterSet voters);
  void advance_commit();
  bool has_majority(const VoterSet& voters) const;
  bool may_change_voters() const;
  // Adds, replaces or readdresses one voter, if this node or a follower that is ready asks for it.
  void admit_voter();
  void change_voters(NodeId id, const std::optional<Voter>& replacement);
  bool can_take_over(const VoterKey& key, const RaftProgress& follower) const;
  void hand_over();

  RaftState& state_;
  std::map<VoterKey, RaftProgress> followers_;
  Offset first_end_;
  std::deque<std::pair<Offset, std::size_t>> uncommitted_;  // end and size of each batch
  std::size_t uncommitted_bytes_ = 0;
  bool cannot_write_ = false;
  std::optional<MonotonicTime> handover_deadline_;
  NodeId successor_ = kNoNode;
};

}  // namespace weir::log
