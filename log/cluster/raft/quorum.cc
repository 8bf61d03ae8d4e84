#include "log/cluster/raft/quorum.h"

#include "log/cluster/raft/formation.h"
#include "log/cluster/raft/leaderless_report.h"
#include "log/cluster/raft/outdated_copy_check.h"
#include "log/cluster/raft/quorum_disk.h"
#include "log/cluster/raft/raft_core.h"
#include "log/cluster/raft/voter_addresses.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr Duration kWaitReportInterval = std::chrono::seconds(5);

RaftConfig raft_config_of(const NodeContext& context) {
  constexpr std::uint64_t kSalt = 0x72616674;
  RaftConfig config{
      .self = {context.id(), context.directory.directory_id()},
      .initial_voters = {},
      .is_founder = context.directory.metadata_store().is_founder(),
      .election_timeout = context.config.election_timeout,
      .seed = context.seed ^ (kSalt * static_cast<std::uint64_t>(context.id() + 1LL))};
  for (const auto& [id, endpoint] : context.config.voters) {
    config.initial_voters.push_back({{id}, endpoint.host, endpoint.port});
  }
  return config;
}

template <class Handler, class... Messages>
void route_raft_messages(NodeContext& context, const Handler& handler,
                         const std::variant<Messages...>* /*types*/) {
  (context.messenger.on<Messages>(context.control, handler), ...);
}

}  // namespace

Quorum::Quorum(NodeContext& context, Listener listener)
    : context_(context),
      listener_(std::move(listener)),
      store_(context.directory.metadata_store()),
      disk_(std::make_unique<QuorumDisk>(*context.directory.options().files, store_)),
      census_(std::make_unique<FormationCensus>(context.config, context.id())),
      addresses_(std::make_unique<VoterAddresses>(context)),
      leaderless_(std::make_unique<LeaderlessReport>(
          VoterKey{context.id(), context.directory.directory_id()},
          2 * context.config.election_timeout)),
      on_durable_(std::make_shared<Notifier>([this] { schedule_step(); })) {
  route_raft_messages(
      context_,
      [this](const Peer& from, const RaftMessage& message) {
        if (!begin_input() || !admit(from, true)) {
          return;
        }
        if (!has_joined() && (std::holds_alternative<protocol::RaftAppend>(message) ||
                              std::holds_alternative<protocol::RaftSnapshot>(message))) {
          disk_->expect_first_write(from.formation);
        }
        leaderless_->note(from, core_->voters(), context_.clock.monotonic());
        core_->receive({from.id, from.directory}, message);
        step();
      },
      static_cast<const RaftMessage*>(nullptr));
  context_.messenger.on<protocol::RaftIdentify>(
      context_.control, [this](const Peer& from, const protocol::RaftIdentify& message) {
        if (begin_input() && admit(from, !message.is_reply) && !message.is_reply) {
          context_.messenger.send(from.id, protocol::RaftIdentify{true});
        }
      });
}

Quorum::~Quorum() {
  store_.log().remove_waiter(on_durable_);
}

Status Quorum::start() {
  WEIR_TRY_ASSIGN(RaftLog log, disk_->load_log());
  WEIR_TRY_ASSIGN(const ElectionState election, disk_->load_election(log));
  const MonotonicTime now = context_.clock.monotonic();
  addresses_->start(log.voters());
  copy_check_ = std::make_unique<OutdatedCopyCheck>(context_.messenger.self(), log.end());
  core_ = std::make_unique<RaftCore>(RaftState{raft_config_of(context_), *disk_, std::move(log),
                                               election, store_.applied_offset(), now});
  published_.epoch = core_->epoch();
  publish_formation();
  next_wait_report_ = now + kWaitReportInterval;
  store_.log().add_waiter(on_durable_);
  context_.control.post([this] { tick(); });
  return {};
}

bool Quorum::begin_input() {
  if (!core_ || has_failed_) {
    return false;
  }
  core_->set_time(context_.clock.monotonic(), context_.clock.now());
  if (!has_joined()) {
    disk_->expect_first_write(std::nullopt);
  }
  return true;
}

bool Quorum::has_joined() const {
  const RaftLog& log = core_->log();
  return !log.voters().empty() || (log.end() > Offset(0) && !store_.is_founder());
}

void Quorum::publish_formation() {
  const Uuid formation = has_joined() ? disk_->formation() : Uuid();
  if (std::exchange(formation_, formation) != formation) {
    context_.messenger.set_formation(formation);
  }
}

bool Quorum::admit(const Peer& from, bool answers) {
  const MonotonicTime now = context_.clock.monotonic();
  const bool is_foreign = has_joined() && !from.formation.is_zero() && from.formation != formation_;
  if (is_foreign && supersedes(from.formation, formation_) && census_->is_configured(from)) {
    fail(Error(Errc::kInvalidConfig,
               fmt::format("the cluster was recovered without {} (see `weir cluster recover`), as "
                           "node {} reports; save any records that only this directory has with "
                           "`weir mirror`, then start this node on an empty directory",
                           context_.directory.layout().root, from.id)));
    return false;
  }
  if (is_foreign && supersedes(formation_, from.formation)) {
    if (census_->is_news(from)) {
      WEIR_WARN(
          "node {} at {:?} has a directory from before the recovery of this cluster, and is "
          "ignored; start it on an empty directory",
          from.id, from.address);
    }
  } else if (census_->note(from, is_foreign, now)) {
    WEIR_WARN(
        "node {} at {:?} belongs to another cluster with the same cluster id, and is ignored; "
        "start "
        "the node that has the wrong data on an empty directory formation={} its_formation={}",
        from.id, from.address, formation_.to_string(), from.formation.to_string());
  }
  if (!is_foreign) {
    return true;
  }
  if (answers) {
    context_.messenger.send(from.id, protocol::RaftIdentify{true});
  }
  if (const NodeIds others = census_->foreign_majority(now); !others.empty()) {
    fail(Error(Errc::kInvalidConfig,
               fmt::format("{} belongs to another cluster than the voters {}: both are named {:?}, "
                           "but they were formed separately; start this node on an empty "
                           "directory, and it copies everything from the other nodes",
                           context_.directory.layout().root, fmt::join(others, ","),
                           context_.directory.cluster_id())));
  }
  return false;
}

void Quorum::tick() {
  if (!begin_input()) {
    return;
  }
  context_.control.post_after(core_->tick(), [this] { tick(); });
  step();
  if (!has_failed_) {
    store_.maintain();
    core_->trim(store_.log().offsets().log_start);
    report_waiting();
    for (const NodeId id : census_->take_due(core_->voters(), context_.clock.monotonic())) {
      context_.messenger.send(id, protocol::RaftIdentify{false});
    }
  }
}

void Quorum::schedule_step() {
  if (is_step_scheduled_.exchange(true)) {
    return;
  }
  context_.control.post([this] {
    is_step_scheduled_ = false;
    if (const Status health = store_.log().health(); !health.ok()) {
      fail(health.error());
    }
    if (begin_input()) {
      core_->on_durable();
      step();
    }
  });
}

void Quorum::fail(const Error& cause) {
  has_failed_ = true;
  context_.fail(cause);
}

// With its old id, the directory could vote and lead as if it had everything that it acknowledged.
void Quorum::fail_as_outdated_copy() {
  constexpr std::uint64_t kSalt = 0x636f7079;
  const Status renewed = store_.renew_directory_id(Rng(context_.seed ^ kSalt).uuid());
  fail(Error(Errc::kInvalidConfig,
             fmt::format("{} is an outdated copy: node {} has run since it was taken. If the other "
                         "nodes have their current data, {}. If they were restored too, stop all "
                         "nodes and run `weir cluster recover` on the newest copy",
                         context_.directory.layout().root, context_.id(),
                         renewed.ok() ? "start this node again, and it rejoins as a new replica"
                                      : "start this node on an empty directory")));
}

bool Quorum::report_applied(MetadataDelta delta) {
  if (context_.directory.metadata().read([this](const MetadataImage& image) {
        return copy_check_->is_outdated(image, store_.unfenced_epoch());
      })) {
    fail_as_outdated_copy();
    return false;
  }
  listener_.on_applied(std::move(delta));
  return true;
}

void Quorum::send_messages() {
  if (core_->failure()) {
    fail(*core_->failure());
    return;
  }
  if (core_->mismatch() == DiskMismatch::kLostEntries) {
    fail_as_outdated_copy();
    return;
  }
  if (core_->mismatch() == DiskMismatch::kLeaderLacks) {
    fail(Error(Errc::kInvalidConfig,
               fmt::format("{} has committed metadata that the leader, node {}, lacks: the nodes "
                           "were restored from copies of different times. Stop all nodes and run "
                           "`weir cluster recover` on the newest copy, or give up the data of this "
                           "directory and start this node on an empty one",
                           context_.directory.layout().root, core_->leader())));
    return;
  }
  publish_formation();
  if (addresses_->update(core_->voters(), core_->leader_hint())) {
    const MutexLock lock(voter_ids_mutex_);
    voter_ids_.clear();
    for (const Voter& voter : core_->voters()) {
      voter_ids_.push_back(voter.key.id);
    }
  }
  for (const RaftOutput& output : core_->take_outbox()) {
    std::visit([&](const auto& message) { context_.messenger.send(output.to, message); },
               output.message);
  }
}

// A loss of leadership is reported before later records are applied, and a gain after them.
void Quorum::step() {
  send_messages();
  if (has_failed_) {
    return;
  }
  publish_leadership();
  if (std::optional<MetadataDelta> installed = disk_->take_installed();
      installed && !report_applied(*std::move(installed))) {
    return;
  }
  const Offset end = std::min(core_->commit(), disk_->durable_end());
  if (applied_offset() >= end) {
    return;
  }
  Result<MetadataDelta> delta = store_.apply(end);
  if (!delta.ok()) {
    if (!is_shortage(delta.error().code())) {  // else the next tick retries
      fail(std::move(delta).error().with_context("apply the cluster's metadata"));
    }
    return;
  }
  if (!report_applied(*std::move(delta))) {
    return;
  }
  publish_leadership();
  if (applied_offset() < end) {
    schedule_step();
  }
}

void Quorum::publish_leadership() {
  const RaftLeader* leadership = core_->leadership();
  const Leadership now{core_->leader(), core_->epoch(),
                       leadership != nullptr && applied_offset() >= leadership->first_end()};
  if (now == published_) {
    return;
  }
  if (now.leader != kNoNode && (now.leader != published_.leader || now.epoch != published_.epoch)) {
    WEIR_INFO("the metadata quorum has a leader node={} leader={} epoch={}", context_.id(),
              now.leader, now.epoch.value());
  }
  published_ = now;
  listener_.on_leadership();
}

void Quorum::report_waiting() {
  const MonotonicTime now = context_.clock.monotonic();
  if (leader() == kNoNode && now < next_wait_report_) {
    return;
  }
  next_wait_report_ = now + kWaitReportInterval;
  if (leader() != kNoNode) {
    return;
  }
  const NodeIds silent = leaderless_->silent(core_->voters(), now);
  std::string need = leaderless_->obstacle(core_->voters(), now);
  if (need.empty()) {
    need = core_->log().voters().empty()
               ? "a new cluster forms when all nodes in this node's --voters are running"
               : "a majority of the voters must be running";
  }
  WEIR_WARN("the metadata quorum has no leader: {} node={} waiting_for=[{}]", need, context_.id(),
            fmt::join(silent, ","));
  addresses_->try_others(silent);
}

Offset Quorum::applied_offset() const {
  return store_.applied_offset();
}

Offset Quorum::next_offset() const {
  return core_->log().end();
}

bool Quorum::is_voter() const {
  return core_ && applied_offset() >= core_->log().voters_end() &&
         has_voter(core_->log().voters(), {context_.id(), context_.directory.directory_id()});
}

NodeIds Quorum::voter_ids() const {
  const MutexLock lock(voter_ids_mutex_);
  return voter_ids_;
}

QuorumStatus Quorum::status() const {
  QuorumStatus status{leader(), epoch(), applied_offset(), {}};
  if (!core_) {
    return status;
  }
  const MonotonicTime now = context_.clock.monotonic();
  const VoterKey self{context_.id(), context_.directory.directory_id()};
  status.high_watermark = core_->commit();
  std::map<VoterKey, QuorumStatus::Member> members;
  for (const Voter& voter : core_->voters()) {
    const VoterKey& key = voter.key;
    const bool is_self = key == self || key == VoterKey{self.id};
    members[key] = {key.id, key.directory, true, is_self ? disk_->durable_end() : kNoOffset,
                    is_self ? now : core_->last_contact(key.id)};
  }
  if (const RaftLeader* leadership = core_->leadership()) {
    for (const auto& [key, follower] : leadership->followers()) {
      const QuorumStatus::Member observer{key.id, key.directory, false, kNoOffset,
                                          follower.heard()};
      members.try_emplace(key, observer).first->second.log_end = follower.match();
    }
  }
  for (const auto& [key, member] : members) {
    status.members.push_back(member);
  }
  if (leader() == kNoNode) {
    status.waiting_for = leaderless_->silent(core_->voters(), now);
    status.obstacle = leaderless_->obstacle(core_->voters(), now);
  }
  return status;
}

MonotonicTime Quorum::leads_until() const {
  const RaftLeader* leadership = core_ ? core_->leadership() : nullptr;
  if (leadership == nullptr) {
    return MonotonicTime::min();
  }
  std::vector<MonotonicTime> answers;
  for (const Voter& voter : core_->voters()) {
    const auto follower = leadership->followers().find(voter.key);
    if (follower != leadership->followers().end()) {
      answers.push_back(follower->second.heard());
    } else {
      answers.push_back(voter.key.id == context_.id() ? context_.clock.monotonic()
                                                      : MonotonicTime::min());
    }
  }
  std::ranges::sort(answers, std::greater());
  return answers.at(answers.size() / 2) + context_.config.election_timeout;
}

void Quorum::end_call() {
  send_messages();
  schedule_step();
}

Result<Offset> Quorum::propose(const std::vector<MetadataRecord>& records) {
  WEIR_TRY_ASSIGN(SharedBytes batch, encode_metadata_batch(records, context_.clock.now()));
  if (!begin_input() || !is_active()) {
    return Error(Errc::kUnavailable, "this node is not the active controller; try again");
  }
  Result<Offset> end = core_->propose(std::move(batch));
  end_call();
  return end;
}

Status Quorum::remove_voter(NodeId voter) {
  if (!begin_input()) {
    return Error(Errc::kUnavailable, "this node is not the active controller; try again");
  }
  Status removed = core_->remove_voter(voter);
  end_call();
  return removed;
}

bool Quorum::retire() {
  if (!begin_input()) {
    return false;
  }
  const bool has_retired = core_->retire();
  end_call();
  return has_retired;
}

}  // namespace weir::log
