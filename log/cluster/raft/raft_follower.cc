#include "log/cluster/raft/raft_follower.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <utility>

namespace weir::log {

// Every leader has what is committed, so that part needs no comparison.
bool RaftFollower::has(Offset end, LeaderEpoch epoch) const {
  return end <= state_.commit || (end <= state_.log.end() && state_.log.epoch_before(end) == epoch);
}

bool RaftFollower::contradicts_commit(Offset end, LeaderEpoch epoch) const {
  return end > state_.log.start() && end <= state_.commit && state_.log.epoch_before(end) != epoch;
}

// A delayed message proves as much as a new one: only a later leader could have shortened this log.
DiskMismatch RaftFollower::mismatch_of(const protocol::RaftAppend& append) const {
  if (Offset(append.acknowledged) > state_.log.end()) {
    return DiskMismatch::kLostEntries;
  }
  const bool is_ahead = append.unknown_end > 0 && Offset(append.unknown_end) <= state_.commit;
  return is_ahead ||
                 contradicts_commit(Offset(append.previous_end), LeaderEpoch(append.previous_epoch))
             ? DiskMismatch::kLeaderLacks
             : DiskMismatch::kNone;
}

bool RaftFollower::receive(const protocol::RaftAppend& append) {
  if (const DiskMismatch mismatch = mismatch_of(append); mismatch != DiskMismatch::kNone) {
    state_.mismatch = mismatch;
    return false;
  }
  const Offset previous_end(append.previous_end);
  const LeaderEpoch previous_epoch(append.previous_epoch);
  if (!has(previous_end, previous_epoch)) {
    const SnapshotId hint = state_.log.end_of_epoch(previous_epoch);
    state_.send(leader_, protocol::RaftReject{state_.epoch(), append.previous_end,
                                              hint.epoch.value(), hint.end.value()});
    return false;
  }
  const auto entries = parse_raft_entries(append.batches.slices, previous_end);
  if (!entries.ok()) {
    return false;
  }
  matched_ = std::max(matched_, previous_end);
  for (const RaftEntry& entry : *entries) {
    if (contradicts_commit(entry.end, entry.epoch)) {
      state_.mismatch = DiskMismatch::kLeaderLacks;
      return false;
    }
    if (!has(entry.end, entry.epoch) && !store(entry)) {
      break;
    }
    matched_ = std::max(matched_, entry.end);
  }
  state_.commit = std::max(state_.commit, std::min(Offset(append.commit), matched_));
  return true;
}

// Only a conflicting entry truncates the log; a short or delayed message never does.
bool RaftFollower::store(const RaftEntry& entry) {
  RaftLog& log = state_.log;
  if (entry.base < state_.commit) {  // the logs differ although their epochs agree
    state_.mismatch = DiskMismatch::kLeaderLacks;
    return false;
  }
  if (entry.base != matched_ || entry.epoch > state_.election.epoch ||
      entry.epoch < log.epoch_before(entry.base)) {
    return false;  // no correct leader sends this
  }
  WEIR_ASSERT(entry.base <= log.end());
  if (entry.base < log.end()) {
    if (!state_.succeeded(state_.storage.truncate(entry.base))) {
      return false;
    }
    log.truncate(entry.base);
  }
  return state_.append(entry);
}

bool RaftFollower::receive(const protocol::RaftSnapshot& snapshot) {
  const SnapshotId id{Offset(snapshot.end), LeaderEpoch(snapshot.last_epoch)};
  if (!has(id.end, id.epoch)) {
    if (id < incoming_id_ || id.epoch > state_.election.epoch ||
        std::cmp_greater(snapshot.size, kSnapshotBytesMax)) {
      return false;
    }
    if (std::exchange(incoming_id_, id) != id) {
      incoming_.clear();
    }
    if (snapshot.position == std::ssize(incoming_) && snapshot.position < snapshot.size) {
      incoming_ += snapshot.chunk.data;
    }
    if (std::ssize(incoming_) < snapshot.size || !install(id)) {
      state_.send(leader_,
                  protocol::RaftSnapshotReply{state_.epoch(), snapshot.end, std::ssize(incoming_)});
      return false;
    }
  }
  matched_ = std::max(matched_, id.end);
  state_.commit = std::max(state_.commit, id.end);
  return true;
}

// After a shortage the bytes stay, and the leader's next heartbeat retries.
bool RaftFollower::install(const SnapshotId& id) {
  WEIR_ASSERT(id.end > state_.commit);
  WEIR_ASSERT(id.epoch <= state_.election.epoch);
  Result<VoterSet> voters = state_.storage.install_snapshot(id, incoming_);
  if (voters.ok()) {
    state_.log.reset(id, *std::move(voters));
    matched_ = id.end;
  } else if (voters.error().code() != Errc::kInvalidRecord) {
    return state_.succeeded(voters.status());
  }
  std::string().swap(incoming_);
  return state_.log.start() == id.end;
}

void RaftFollower::acknowledge(bool is_retired) {
  WEIR_ASSERT(matched_ <= state_.log.end());
  acknowledged_ = durable();
  protocol::RaftAck ack{state_.epoch(), matched_.value(), acknowledged_.value(), is_retired};
  if (matched_ > state_.log.start()) {
    ack.matched_epoch = state_.log.epoch_before(matched_).value();
  }
  if (const Voter* listed = find_voter(state_.config.initial_voters, state_.config.self.id)) {
    ack.host = listed->host;
    ack.port = listed->port;
  }
  state_.send(leader_, std::move(ack));
}

}  // namespace weir::log
