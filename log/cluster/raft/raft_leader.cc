#include "log/cluster/raft/raft_leader.h"

#include "log/format/record/batch_header.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <algorithm>
#include <functional>

namespace weir::log {
namespace {

VoterSet without_voter(VoterSet voters, NodeId id) {
  std::erase_if(voters, [id](const Voter& voter) { return voter.key.id == id; });
  return voters;
}

}  // namespace

RaftLeader::RaftLeader(RaftState& state, const VoterSet& voters, const NodeIds& granting)
    : state_(state) {
  WEIR_ASSERT(state_.election.voted == state_.config.self);
  WEIR_ASSERT(state_.election.epoch > state_.log.last_epoch());
  for (const Voter& voter : voters) {
    if (voter.key.id != state_.config.self.id) {
      followers_.try_emplace(voter.key, state_, voter.key, state_.log.end());
    }
  }
  const bool pins = state_.log.voters().empty();
  append(build_leader_change_batch(state_.config.self.id, voters, granting, pins, state_.wall_time),
         pins ? voters : VoterSet());
  first_end_ = state_.log.end();
}

bool RaftLeader::append(SharedBytes batch, VoterSet voters) {
  WEIR_ASSERT(state_.election.epoch >= state_.log.last_epoch());
  WEIR_ASSERT(!handover_deadline_);
  const Offset base = state_.log.end();
  stamp_offset(batch.data(), base, state_.election.epoch);
  const ByteView bytes = batch.view();
  const Offset end = read_batch_header(bytes)->next_offset();
  if (!state_.append(
          {base, end, state_.election.epoch, {std::move(batch), bytes}, std::move(voters)})) {
    cannot_write_ = true;
    return false;
  }
  uncommitted_.emplace_back(end, bytes.size());
  uncommitted_bytes_ += uncommitted_.back().second;
  return true;
}

Result<Offset> RaftLeader::propose(SharedBytes batch) {
  if (handover_deadline_) {
    return Error(Errc::kUnavailable, "the controller is handing over to another node; try again");
  }
  if (uncommitted_bytes_ >= state_.config.uncommitted_bytes_max) {
    return Error(Errc::kUnavailable,
                 fmt::format("{} bytes of metadata wait for a majority of the voters; try again",
                             uncommitted_bytes_));
  }
  if (!append(std::move(batch), {})) {
    return Error(Errc::kUnavailable,
                 "the controller cannot write its metadata log and resigns; try again");
  }
  return state_.log.end();
}

void RaftLeader::add_observer(const VoterKey& key) {
  if (followers_.size() < kObserversMax + state_.log.voters().size()) {
    const auto [follower, is_new] = followers_.try_emplace(key, state_, key, state_.log.end());
    if (is_new) {
      follower->second.heartbeat();
    }
  }
}

RaftProgress* RaftLeader::find(const VoterKey& key) {
  const auto found = followers_.find(key);
  return found == followers_.end() ? nullptr : &found->second;
}

void RaftLeader::advance() {
  advance_commit();
  admit_voter();
  for (auto& [key, follower] : followers_) {
    follower.replicate();
  }
  if (handover_deadline_ && successor_ == kNoNode) {
    hand_over();
  }
}

void RaftLeader::heartbeat() {
  const Duration observer_timeout = 4 * state_.config.election_timeout;
  std::erase_if(followers_, [&](const auto& entry) {
    return !has_voter(state_.log.voters(), entry.first) &&
           entry.second.silence() > observer_timeout;
  });
  for (auto& [key, follower] : followers_) {
    follower.heartbeat();
  }
  successor_ = kNoNode;  // the request may have been lost
}

// Entries of earlier epochs are committed only together with one of this epoch.
void RaftLeader::advance_commit() {
  std::vector<Offset> ends;
  for (const Voter& voter : state_.log.voters()) {
    const RaftProgress* follower = find(voter.key);
    const Offset own = voter.key == state_.config.self ? state_.storage.durable_end() : kNoOffset;
    ends.push_back(follower != nullptr ? follower->match() : own);
  }
  WEIR_ASSERT(!ends.empty());
  std::ranges::sort(ends, std::greater());
  const Offset majority = ends[ends.size() / 2];
  if (majority >= first_end_) {
    state_.commit = std::max(state_.commit, majority);
  }
  while (!uncommitted_.empty() && uncommitted_.front().first <= state_.commit) {
    WEIR_ASSERT(uncommitted_bytes_ >= uncommitted_.front().second);
    uncommitted_bytes_ -= uncommitted_.front().second;
    uncommitted_.pop_front();
  }
}

bool RaftLeader::has_majority(const VoterSet& voters) const {
  const Duration limit = state_.config.election_timeout * 3 / 2;  // as in Kafka
  const auto is_alive = [&](const Voter& voter) {
    const auto found = followers_.find(voter.key);
    return found == followers_.end() ? voter.key == state_.config.self
                                     : found->second.silence() < limit;
  };
  return std::ranges::count_if(voters, is_alive) > std::ssize(voters) / 2;
}

bool RaftLeader::must_resign() const {
  const VoterSet& voters = state_.log.voters();
  return cannot_write_ || !has_majority(voters) ||
         (state_.commit >= first_end_ && !has_voter(voters, state_.config.self)) ||
         (handover_deadline_ && state_.now >= *handover_deadline_);
}

bool RaftLeader::may_change_voters() const {
  return state_.commit >= std::max(first_end_, state_.log.voters_end()) && !handover_deadline_;
}

Status RaftLeader::remove_voter(NodeId id) {
  if (find_voter(state_.log.voters(), id) == nullptr) {
    return Error(Errc::kNotFound, fmt::format("node {} is not a voter", id));
  }
  if (id == state_.config.self.id) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("node {} leads the quorum; stop it before removing it", id));
  }
  if (!may_change_voters()) {
    return Error(Errc::kUnavailable, "another change of the quorum is in progress; try again");
  }
  if (!has_majority(without_voter(state_.log.voters(), id))) {
    return Error(Errc::kUnavailable,
                 fmt::format("without node {}, no majority of the voters is running; start the "
                             "others first",
                             id));
  }
  change_voters(id, std::nullopt);
  return cannot_write_ ? Status(Error(Errc::kUnavailable, "the controller cannot write; try again"))
                       : Status();
}

void RaftLeader::admit_voter() {
  const VoterKey& self = state_.config.self;
  if (const Voter* listed = find_voter(state_.config.initial_voters, self.id);
      listed != nullptr && has_voter(state_.log.voters(), self) && may_change_voters()) {
    const Voter wanted{self, listed->host, listed->port};
    if (*find_voter(state_.log.voters(), self.id) != wanted) {
      change_voters(self.id, wanted);  // this node has moved
    }
  }
  for (const auto& [key, follower] : followers_) {
    const std::optional<Voter>& wanted = follower.candidacy();
    if (!wanted || !may_change_voters() || !follower.is_responsive() ||
        follower.match() < state_.commit) {
      continue;
    }
    const Voter* present = find_voter(state_.log.voters(), key.id);
    if (present == nullptr || (present->key == key && *present != *wanted)) {
      change_voters(key.id, wanted);
    } else if (const RaftProgress* old = present->key == key ? nullptr : find(present->key);
               old != nullptr && old->silence() >= state_.config.election_timeout) {
      change_voters(key.id, std::nullopt);  // its disk was replaced
    }
  }
}

void RaftLeader::change_voters(NodeId id, const std::optional<Voter>& replacement) {
  WEIR_ASSERT(may_change_voters());
  VoterSet voters = without_voter(state_.log.voters(), id);
  if (replacement) {
    voters.push_back(*replacement);
    std::ranges::sort(voters, {}, &Voter::key);
  }
  SharedBytes batch = build_voters_batch(voters, state_.wall_time);
  append(std::move(batch), std::move(voters));
}

bool RaftLeader::can_take_over(const VoterKey& key, const RaftProgress& follower) const {
  return has_voter(state_.log.voters(), key) && !follower.is_retired() &&
         follower.silence() < state_.config.election_timeout;
}

bool RaftLeader::begin_handover() {
  const auto is_fit = [this](const auto& entry) {
    return can_take_over(entry.first, entry.second);
  };
  if (!handover_deadline_ && std::ranges::any_of(followers_, is_fit)) {
    handover_deadline_ = state_.now + state_.config.election_timeout;
  }
  return handover_deadline_.has_value();
}

// Of the voters that have the whole log, the one that answered last is the most likely to be alive.
void RaftLeader::hand_over() {
  Duration shortest = Duration::max();
  for (const auto& [key, follower] : followers_) {
    if (can_take_over(key, follower) && follower.match() == state_.log.end() &&
        follower.silence() < shortest) {
      shortest = follower.silence();
      successor_ = key.id;
    }
  }
  if (successor_ != kNoNode) {
    state_.send(successor_, protocol::RaftTakeOver{state_.epoch()});
  }
}

}  // namespace weir::log
