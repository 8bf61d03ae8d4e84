#pragma once

#include "log/cluster/raft/raft_follower.h"
#include "log/cluster/raft/raft_leader.h"

#include <weir/runtime/rng.h>

#include <map>
#include <optional>
#include <utility>
#include <vector>

namespace weir::log {

// One node of the Raft protocol, with pre-vote and check-quorum (Ongaro's dissertation, chapters 3,
// 4 and 9.6). This class holds the elections. It has no clock, thread or network: its owner sets
// the time, gives it an input, and then sends take_outbox() and applies up to commit().
//
// Threading: confined to its owner.
class RaftCore {
 public:
  // Always starts as a follower. `state.commit` is what the owner has applied.
  explicit RaftCore(RaftState state);
  RaftCore(const RaftCore&) = delete;
  RaftCore& operator=(const RaftCore&) = delete;

  // --- Inputs
  void set_time(MonotonicTime now, Timestamp wall_time);
  // Returns the time until the next call is due.
  Duration tick();
  void receive(const VoterKey& from, const RaftMessage& message);
  // RaftStorage::durable_end() has moved.
  void on_durable() { settle(); }
  // Returns the end of the batch. Errors: kUnavailable.
  Result<Offset> propose(SharedBytes batch);
  // See Quorum.
  Status remove_voter(NodeId id);
  bool retire();
  // The storage no longer has the entries below `start`. Requires: they are committed.
  void trim(Offset start) { state_.log.trim(start); }

  // --- Outputs
  std::vector<RaftOutput> take_outbox() { return std::exchange(state_.outbox, {}); }
  // Once it is set, the owner must stop the node without sending anything more.
  const std::optional<Error>& failure() const { return state_.failure; }
  // The same holds once this is not kNone.
  DiskMismatch mismatch() const { return state_.mismatch; }
  Offset commit() const { return state_.commit; }
  LeaderEpoch epoch() const { return state_.election.epoch; }
  NodeId leader() const;
  const RaftLog& log() const { return state_.log; }
  // Null unless this node leads.
  const RaftLeader* leadership() const { return leader_ ? &*leader_ : nullptr; }
  // The recorded voters, or else the configured ones.
  const VoterSet& voters() const;
  // When a voter last sent anything, in any epoch.
  std::optional<MonotonicTime> last_contact(NodeId voter) const;
  // A leader that another node has named.
  const std::optional<Voter>& leader_hint() const { return leader_hint_; }

 private:
  struct Campaign {
    bool is_pre_vote = true;
    std::map<NodeId, Uuid> granted = {};  // with the directory id of each
  };

  void handle(const VoterKey& from, const protocol::RaftVote& vote);
  void handle(const VoterKey& from, const protocol::RaftVoteReply& reply);
  void handle(const VoterKey& from, const protocol::RaftAppend& append) { follow(from, append); }
  void handle(const VoterKey& from, const protocol::RaftSnapshot& part) { follow(from, part); }
  void handle(const VoterKey& from, const protocol::RaftTakeOver& request);
  void handle(const VoterKey& from, const protocol::RaftAnnounce& announce);
  void handle(const VoterKey& from, const protocol::RaftRedirect& redirect);
  // A follower's answer to the leader.
  template <class Reply>
  void handle(const VoterKey& from, const Reply& reply);
  template <class Request>
  void follow(const VoterKey& from, const Request& request);

  // Saves the state, and ends the current role if the epoch is new. False if the disk refuses.
  bool adopt(const ElectionState& election);
  void end_role();
  void restart_timer();
  bool has_own_history() const;
  bool has_live_leader() const;
  bool may_grant(const VoterKey& from, const protocol::RaftVote& vote) const;
  bool may_campaign() const;
  void begin_campaign(bool is_pre_vote, bool is_transfer);
  bool has_won() const;
  void count_votes();
  void announce();
  void settle();
  // They hold whatever other nodes send.
  void check_invariants();

  RaftState state_;
  Rng rng_;
  // At most one of these three is set.
  std::optional<RaftFollower> follower_;
  std::optional<Campaign> campaign_;
  std::optional<RaftLeader> leader_;
  MonotonicTime election_deadline_{};
  MonotonicTime leader_heard_{};
  std::map<NodeId, MonotonicTime> contacts_;
  std::optional<Voter> leader_hint_;
  bool is_retired_ = false;
  Offset checked_commit_;
};

}  // namespace weir::log
