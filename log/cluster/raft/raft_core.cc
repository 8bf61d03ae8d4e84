#include "log/cluster/raft/raft_core.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

#include <algorithm>
#include <limits>

namespace weir::log {
namespace {

Error not_the_leader() {
  return {Errc::kUnavailable, "this node no longer leads the metadata quorum; try again"};
}

}  // namespace

RaftCore::RaftCore(RaftState state) : state_(std::move(state)), rng_(state_.config.seed) {
  // Epoch 1 is that of a log outside a cluster.
  const LeaderEpoch lowest = std::max(LeaderEpoch(1), state_.log.last_epoch());
  if (state_.election.epoch < lowest) {
    state_.election = {lowest};
  }
  restart_timer();
  if (voters().size() == 1) {
    election_deadline_ = state_.now;
  }
}

void RaftCore::set_time(MonotonicTime now, Timestamp wall_time) {
  state_.now = now;
  state_.wall_time = wall_time;
}

NodeId RaftCore::leader() const {
  if (leader_) {
    return state_.config.self.id;
  }
  return follower_ ? follower_->leader() : kNoNode;
}

const VoterSet& RaftCore::voters() const {
  return state_.log.voters().empty() ? state_.config.initial_voters : state_.log.voters();
}

std::optional<MonotonicTime> RaftCore::last_contact(NodeId voter) const {
  const auto found = contacts_.find(voter);
  return found == contacts_.end() ? std::nullopt : std::optional(found->second);
}

Duration RaftCore::tick() {
  if (leader_) {
    leader_->heartbeat();
  } else if (state_.now >= election_deadline_) {
    end_role();
    restart_timer();
    if (may_campaign()) {
      begin_campaign(true, false);
      count_votes();
    }
  }
  const Duration interval = state_.config.heartbeat_interval();
  // A new leader knows only the voters, so an observer asks them as soon as its leader is quiet.
  const bool is_quiet = follower_ && state_.now - leader_heard_ > interval * 3 / 2;
  if (leader() == kNoNode || (is_quiet && !has_voter(voters(), state_.config.self))) {
    announce();
  }
  settle();
  return leader_ ? interval : std::min<Duration>(interval, election_deadline_ - state_.now);
}

void RaftCore::announce() {
  const auto tell = [this](NodeId id) {
    if (id != state_.config.self.id) {
      state_.send(id, protocol::RaftAnnounce{state_.epoch()});
    }
  };
  for (const Voter& voter : voters()) {
    tell(voter.key.id);
  }
  for (const Voter& voter : state_.config.initial_voters) {
    if (find_voter(voters(), voter.key.id) == nullptr) {
      tell(voter.key.id);
    }
  }
  if (leader_hint_) {
    tell(leader_hint_->key.id);
  }
}

void RaftCore::check_invariants() {
  WEIR_ASSERT(state_.commit >= checked_commit_);
  WEIR_ASSERT(state_.commit <= state_.log.end());
  WEIR_ASSERT(state_.election.epoch >= state_.log.last_epoch());
  WEIR_ASSERT(!leader_ || (!follower_ && state_.election.voted == state_.config.self));
  checked_commit_ = state_.commit;
}

void RaftCore::settle() {
  if (leader_ && !leader_->must_resign()) {
    leader_->advance();
  }
  if (leader_ && leader_->must_resign()) {
    end_role();
  }
  if (follower_ && follower_->has_news()) {
    follower_->acknowledge(is_retired_);
  }
  check_invariants();
}

Result<Offset> RaftCore::propose(SharedBytes batch) {
  Result<Offset> end = leader_ ? leader_->propose(std::move(batch)) : not_the_leader();
  settle();
  return end;
}

Status RaftCore::remove_voter(NodeId id) {
  Status removed = leader_ ? leader_->remove_voter(id) : not_the_leader();
  settle();
  return removed;
}

bool RaftCore::retire() {
  const NodeId self = state_.config.self.id;
  const auto is_other = [self](const Voter& voter) { return voter.key.id != self; };
  if (leader_ ? !leader_->begin_handover() : std::ranges::none_of(voters(), is_other)) {
    return false;
  }
  is_retired_ = true;
  campaign_.reset();
  if (follower_) {
    follower_->acknowledge(is_retired_);
  }
  settle();
  return true;
}

// --- Epochs

bool RaftCore::adopt(const ElectionState& election) {
  const ElectionState& present = state_.election;
  WEIR_ASSERT(election.epoch >= present.epoch);
  WEIR_ASSERT(election.epoch > present.epoch || present.voted.id == kNoNode ||
              election.voted == present.voted);
  if (election != state_.election && !state_.succeeded(state_.storage.save(election))) {
    return false;
  }
  if (election.epoch != state_.election.epoch) {
    end_role();
  }
  state_.election = election;
  return true;
}

void RaftCore::end_role() {
  if (leader_) {
    restart_timer();
  }
  leader_.reset();
  campaign_.reset();
  follower_.reset();
}

void RaftCore::restart_timer() {
  const Duration timeout = state_.config.election_timeout;
  election_deadline_ = state_.now + timeout + Duration(rng_.between(0, timeout.count() - 1));
}

bool RaftCore::has_own_history() const {
  return state_.config.is_founder && state_.log.voters().empty();
}

// --- Replication

template <class Request>
void RaftCore::follow(const VoterKey& from, const Request& request) {
  if (request.directory != state_.config.self.directory) {
    return;
  }
  if (has_own_history() && !request.is_voter) {
    state_.failure = Error(
        Errc::kInvalidConfig,
        fmt::format("this data directory was used without a cluster, and node {} leads a cluster "
                    "that was formed without it; joining would overwrite its topics. Give this "
                    "node an empty directory, or start the other nodes with empty directories",
                    from.id));
    return;
  }
  const LeaderEpoch epoch(request.epoch);
  if (epoch < state_.election.epoch) {
    state_.send(from.id, protocol::RaftReject{.epoch = state_.epoch()});
    return;
  }
  if ((epoch > state_.election.epoch && !adopt({epoch, {}, from.id})) || leader_) {
    return;
  }
  WEIR_ASSERT(epoch == state_.election.epoch);
  if (!follower_) {
    campaign_.reset();
    follower_.emplace(state_, from.id);
    leader_hint_.reset();
  }
  if (follower_->leader() != from.id) {
    return;
  }
  leader_heard_ = state_.now;
  restart_timer();
  if (follower_->receive(request)) {
    follower_->acknowledge(is_retired_);
  }
}

template <class Reply>
void RaftCore::handle(const VoterKey& from, const Reply& reply) {
  if (reply.epoch > state_.epoch()) {
    adopt({LeaderEpoch(reply.epoch)});
  } else if (reply.epoch == state_.epoch() && leader_) {
    if (RaftProgress* follower = leader_->find(from)) {
      follower->receive(reply);
    }
  }
}

void RaftCore::handle(const VoterKey& from, const protocol::RaftAnnounce& /*announce*/) {
  if (leader_) {
    leader_->add_observer(from);
  } else if (const Voter* known = find_voter(voters(), leader())) {
    state_.send(from.id, protocol::RaftRedirect{known->key.id, known->host, known->port});
  }
}

void RaftCore::handle(const VoterKey& /*from*/, const protocol::RaftRedirect& redirect) {
  if (leader() == kNoNode && redirect.leader >= 0 &&
      find_voter(voters(), redirect.leader) == nullptr) {
    leader_hint_ = Voter{{redirect.leader}, redirect.host, redirect.port};
  }
}

void RaftCore::receive(const VoterKey& from, const RaftMessage& message) {
  if (from.id == state_.config.self.id || from.id < 0 || from.directory.is_zero()) {
    return;
  }
  if (const Voter* voter = find_voter(voters(), from.id);
      voter != nullptr && (voter->key == from || voter->key.directory.is_zero())) {
    contacts_[from.id] = state_.now;
  }
  std::visit([this, &from](const auto& one) { this->handle(from, one); }, message);
  settle();
}

// --- Voting

bool RaftCore::has_live_leader() const {
  return leader_ || (follower_ && state_.now - leader_heard_ < state_.config.election_timeout);
}

// A node that does not know that it is a voter still answers: it may just have been added.
bool RaftCore::may_grant(const VoterKey& from, const protocol::RaftVote& vote) const {
  const ElectionState& election = state_.election;
  const bool is_free =
      vote.epoch > state_.epoch() ||
      (vote.epoch == state_.epoch() &&
       (election.voted == from || (election.voted.id == kNoNode && leader() == kNoNode)));
  const bool is_current = std::pair(LeaderEpoch(vote.last_epoch), Offset(vote.log_end)) >=
                          std::pair(state_.log.last_epoch(), state_.log.end());
  // A candidate without recorded voters would found a cluster.
  const bool may_found = !state_.config.is_founder && state_.log.voters().empty();
  return is_free && is_current && (may_found || !vote.directory.is_zero());
}

void RaftCore::handle(const VoterKey& from, const protocol::RaftVote& vote) {
  if ((!vote.directory.is_zero() && vote.directory != state_.config.self.directory) ||
      (has_live_leader() && !vote.is_transfer)) {
    return;
  }
  const bool grants = may_grant(from, vote);
  if (!vote.is_pre_vote && (grants || vote.epoch > state_.epoch())) {
    if (!adopt({LeaderEpoch(vote.epoch), grants ? from : VoterKey()})) {
      return;
    }
    if (grants) {
      campaign_.reset();
      restart_timer();
    }
  }
  state_.send(from.id, protocol::RaftVoteReply{grants ? vote.epoch : state_.epoch(),
                                               vote.is_pre_vote, grants});
}

// --- Campaigning

// A voter whose removal is not committed may be the only one with the whole log.
bool RaftCore::may_campaign() const {
  const VoterKey& self = state_.config.self;
  if (is_retired_ || state_.epoch() == std::numeric_limits<std::int32_t>::max()) {
    return false;
  }
  if (state_.log.voters().empty()) {
    return find_voter(state_.config.initial_voters, self.id) != nullptr;
  }
  const Offset before_change = std::max(state_.commit, state_.log.voters_end().plus(-1));
  return has_voter(state_.log.voters(), self) ||
         has_voter(state_.log.voters_at(before_change), self);
}

void RaftCore::begin_campaign(bool is_pre_vote, bool is_transfer) {
  WEIR_ASSERT(!leader_);
  WEIR_ASSERT(state_.epoch() < std::numeric_limits<std::int32_t>::max());
  const VoterKey& self = state_.config.self;
  const LeaderEpoch epoch = state_.election.epoch.next();
  campaign_.reset();
  if (!is_pre_vote && !adopt({epoch, self})) {
    return;
  }
  restart_timer();
  campaign_ = Campaign{is_pre_vote, {{self.id, self.directory}}};
  for (const Voter& voter : voters()) {
    if (voter.key.id != self.id) {
      state_.send(voter.key.id,
                  protocol::RaftVote{epoch.value(), voter.key.directory, is_pre_vote, is_transfer,
                                     state_.log.end().value(), state_.log.last_epoch().value()});
    }
  }
}

void RaftCore::handle(const VoterKey& from, const protocol::RaftTakeOver& request) {
  if (request.epoch == state_.epoch() && leader() == from.id && may_campaign()) {
    begin_campaign(false, true);
    count_votes();
  }
}

void RaftCore::handle(const VoterKey& from, const protocol::RaftVoteReply& reply) {
  if (!reply.is_granted) {
    if (reply.epoch > state_.epoch()) {
      adopt({LeaderEpoch(reply.epoch)});
    }
  } else if (campaign_ && campaign_->is_pre_vote == reply.is_pre_vote &&
             reply.epoch == state_.epoch() + (reply.is_pre_vote ? 1 : 0) &&
             find_voter(voters(), from.id) != nullptr) {
    campaign_->granted[from.id] = from.directory;
    count_votes();
  }
}

// Until the voters are recorded, empty disks look like new nodes, so a majority proves nothing.
bool RaftCore::has_won() const {
  if (!campaign_) {
    return false;
  }
  const bool is_first = state_.log.voters().empty();
  const auto votes = std::ranges::count_if(voters(), [&](const Voter& voter) {
    const auto vote = campaign_->granted.find(voter.key.id);
    return vote != campaign_->granted.end() && (is_first || vote->second == voter.key.directory);
  });
  return is_first ? votes == std::ssize(voters()) : votes > std::ssize(voters()) / 2;
}

void RaftCore::count_votes() {
  if (has_won() && campaign_->is_pre_vote) {
    begin_campaign(false, false);
  }
  if (!has_won()) {
    return;
  }
  WEIR_ASSERT(!campaign_->is_pre_vote);
  WEIR_ASSERT(!leader_);
  WEIR_ASSERT(!follower_);
  VoterSet electorate = voters();
  NodeIds granting;
  for (Voter& voter : electorate) {
    if (const auto vote = campaign_->granted.find(voter.key.id); vote != campaign_->granted.end()) {
      granting.push_back(voter.key.id);
      voter.key.directory = voter.key.directory.is_zero() ? vote->second : voter.key.directory;
    }
  }
  campaign_.reset();
  leader_.emplace(state_, electorate, granting);
}

}  // namespace weir::log
