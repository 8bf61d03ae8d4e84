#include "log/cluster/controller/controller_service.h"

#include "log/cluster/controller/call_executor.h"
#include "log/cluster/controller/call_history.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>

#include <deque>

namespace weir::log {
namespace {

control::ControllerSettings controller_settings(const NodeContext& context,
                                                const QuorumStatus& status) {
  const NodeConfig& config = context.config;
  control::ControllerSettings settings{
      .session_timeout = config.session_timeout,
      .leader_rebalance_interval = config.leader_rebalance_interval,
      .replication_factor = config.default_replication_factor(),
      .offsets_partitions = context.directory.options().offsets_partitions,
      .transaction_partitions = context.directory.options().transaction_partitions,
      .seed = context.seed ^ (static_cast<std::uint64_t>(status.epoch.value()) << 32U)};
  for (const QuorumStatus::Member& member : status.members) {
    if (member.is_voter) {
      settings.voters.push_back(member.id);
    }
  }
  return settings;
}

protocol::NodeVerdict verdict_for(const Peer& node, control::Verdict verdict) {
  return {node.incarnation, verdict.result.code, std::move(verdict.result.message),
          verdict.may_stop};
}

}  // namespace

// Positions count the records that this controller has written.
struct ControllerService::Term {
  struct Proposal {
    std::uint64_t position = 0;
    Offset end;
  };
  struct Waiter {
    std::uint64_t position = 0;
    std::function<void()> action;
  };

  Term(const NodeContext& context, const Quorum& quorum)
      : epoch(quorum.epoch()),
        active(controller_settings(context, quorum.status()),
               context.directory.metadata().read([](const MetadataImage& image) { return image; }),
               quorum.next_offset(), context.clock.monotonic()) {}

  const LeaderEpoch epoch;
  control::ClusterController active;
  std::deque<Proposal> proposals;
  std::uint64_t committed = 0;
  std::deque<Waiter> waiters;
  std::map<NodeId, control::CallHistory> calls;
};

ControllerService::ControllerService(NodeContext& context, Quorum& quorum)
    : context_(context), quorum_(quorum) {
  const auto handler = [this](const Peer& from, auto message) {
    receive(from, std::move(message));
  };
  context.messenger.on<protocol::NodeRegistration>(context.control, handler);
  context.messenger.on<protocol::NodeHeartbeat>(context.control, handler);
  context.messenger.on<protocol::ControllerCall>(context.control, handler);
}

ControllerService::~ControllerService() = default;

void ControllerService::start() {
  context_.control.every(context_.config.session_timeout / 20, [this] { tick(); });
}

bool ControllerService::is_in_office() const {
  return term_ && quorum_.is_active() && quorum_.epoch() == term_->epoch;
}

void ControllerService::on_leadership() {
  if (term_ && !is_in_office()) {
    WEIR_INFO("no longer the active controller epoch={}", term_->epoch.value());
    term_.reset();
    publish_metrics();
  }
  if (quorum_.leader() != context_.id()) {
    early_.clear();
    former_leader_ = quorum_.leader() == kNoNode ? former_leader_ : quorum_.leader();
  } else if (!term_ && quorum_.is_active()) {
    activate();
  }
}

void ControllerService::activate() {
  WEIR_ASSERT(term_ == nullptr);
  term_ = std::make_unique<Term>(context_, quorum_);
  WEIR_INFO("this node is the active controller epoch={}", term_->epoch.value());
  // If the former leader has crashed, its partitions should not wait for a whole new session.
  const QuorumStatus status = quorum_.status();
  for (const QuorumStatus::Member& member : status.members) {
    if (member.id == former_leader_ && member.last_contact) {
      term_->active.brokers().note_silence(member.id, *member.last_contact);
    }
  }
  former_leader_ = kNoNode;
  for (const std::function<void()>& deliver : std::exchange(early_, {})) {
    deliver();
  }
  tick();
}

void ControllerService::on_applied() {
  if (is_in_office()) {
    release_committed();
    propose_soon();
  }
}

void ControllerService::tick() {
  if (is_in_office()) {
    term_->active.tick(context_.clock.monotonic());
    publish_metrics();
    on_applied();
  }
}

template <class Message>
void ControllerService::receive(const Peer& from, Message message) {
  constexpr std::size_t kEarlyMax = 256;
  constexpr std::size_t kWaitersMax = 100'000;
  if (LeaderEpoch(message.epoch) != quorum_.epoch() || quorum_.leader() != context_.id()) {
    return;
  }
  if (!is_in_office()) {
    if (early_.size() < kEarlyMax) {
      early_.emplace_back([this, from, kept = std::move(message)] { receive(from, kept); });
    }
  } else if (term_->waiters.size() < kWaitersMax) {
    handle(from, message);
    propose_soon();
  }
}

void ControllerService::handle(const Peer& from, const protocol::NodeRegistration& message) {
  control::Registration request{.node = {.broker_id = from.id,
                                         .incarnation_id = from.incarnation,
                                         .directory = from.directory,
                                         .rack = message.rack},
                                .replaced_broker_epoch = message.replaced_broker_epoch,
                                .clean_shutdown_epoch = message.clean_shutdown_epoch,
                                .weir_level_max = message.weir_level_max};
  for (const auto& endpoint : message.endpoints) {
    request.node.endpoints.push_back(
        {endpoint.name, endpoint.host, endpoint.port, endpoint.security_protocol});
  }
  ControllerResult result =
      term_->active.brokers().register_node(std::move(request), context_.clock.monotonic());
  // A node whose image is outdated registers again when it has caught up.
  if (!result.ok() && result.code != protocol::error::kStaleBrokerEpoch) {
    after_commit([this, to = from.id, verdict = verdict_for(from, {std::move(result)})] {
      context_.messenger.send(to, verdict);
    });
  }
}

void ControllerService::handle(const Peer& from, const protocol::NodeHeartbeat& message) {
  control::Heartbeat beat{from.id, message.broker_epoch, message.sequence,
                          Offset(message.metadata_offset), message.wants_shutdown};
  for (const auto& name : message.unfit) {
    beat.unfit.insert({name.topic, PartitionId(name.partition)});
  }
  if (message.has_full_disk) {
    term_->active.state().for_each_partition(
        [&](const TopicImage& topic, PartitionId index, const PartitionImage& current) {
          if (has_node(current.replicas, from.id)) {
            beat.unfit.insert({topic.name, index});
          }
        });
  }
  const protocol::NodeVerdict verdict = verdict_for(
      from, term_->active.brokers().heartbeat(std::move(beat), context_.clock.monotonic()));
  if (verdict.code != protocol::error::kNone || verdict.may_stop) {
    after_commit([this, to = from.id, verdict] { context_.messenger.send(to, verdict); });
  } else if (context_.clock.monotonic() < quorum_.leads_until()) {
    context_.messenger.send(from.id, verdict);  // it only says that this is still the controller
  }
}

void ControllerService::handle(const Peer& from, const protocol::ControllerCall& call) {
  constexpr std::size_t kQueuedRecordsMax = 200'000;
  const control::ControllerState& state = term_->active.state();
  const BrokerImage* sender = state.image().broker(from.id);
  if (sender == nullptr || sender->incarnation_id != from.incarnation ||
      state.queued() > kQueuedRecordsMax) {
    return;
  }
  control::CallHistory& history = term_->calls[from.id];
  if (!history.admit(from.incarnation, call)) {
    if (const protocol::ControllerAnswer* known = history.answer_to(call.id)) {
      context_.messenger.send(from.id, *known);
    }
    return;
  }
  protocol::ControllerAnswer answer =
      control::execute_call(term_->active, quorum_, from.id, call, context_.clock.monotonic());
  answer.incarnation = from.incarnation;
  answer.id = call.id;
  after_commit([this, to = from.id, reply = std::move(answer)]() mutable {
    reply.metadata_offset = quorum_.applied_offset().value();
    term_->calls[to].complete(reply);
    context_.messenger.send(to, reply);
  });
}

void ControllerService::after_commit(std::function<void()> action) {
  WEIR_ASSERT(term_ != nullptr);
  term_->waiters.push_back({term_->active.state().written(), std::move(action)});
  release_committed();
}

// The requests that are already in the task queue join the same batch.
void ControllerService::propose_soon() {
  if (term_->active.state().queued() > 0 && !std::exchange(is_proposal_posted_, true)) {
    context_.control.post([this] {
      is_proposal_posted_ = false;
      propose();
    });
  }
}

void ControllerService::propose() {
  while (is_in_office() && term_->active.state().queued() > 0) {
    control::ControllerState& state = term_->active.state();
    const Result<Offset> end = quorum_.propose(state.next_batch());
    if (!end.ok()) {
      if (!is_retriable(end.error().code())) {
        context_.fail(Error(end.error()).with_context("the controller cannot write metadata"));
      }
      return;  // until the next commit or tick
    }
    WEIR_ASSERT(*end > quorum_.applied_offset());
    WEIR_ASSERT(term_->proposals.empty() || term_->proposals.back().end < *end);
    state.pop_batch(*end);
    term_->proposals.push_back({state.written() - state.queued(), *end});
  }
  if (!is_in_office()) {
    return;
  }
  after_commit([this, notices = term_->active.state().take_notices()] {
    for (const control::Notice& notice : notices) {
      unclean_elections_ += notice.kind == control::Notice::Kind::kUncleanElection ? 1U : 0U;
      context_.directory.count_added_partitions(notice.added_partitions);
      WEIR_LOG(notice.kind == control::Notice::Kind::kInfo ? LogLevel::kInfo : LogLevel::kWarn,
               "{}", notice.text);
    }
  });
}

void ControllerService::release_committed() {
  Term& term = *term_;
  while (!term.proposals.empty() && term.proposals.front().end <= quorum_.applied_offset()) {
    WEIR_ASSERT(term.proposals.front().position > term.committed);
    term.committed = term.proposals.front().position;
    WEIR_ASSERT(term.committed <= term.active.state().written());
    term.proposals.pop_front();
  }
  while (!term.waiters.empty() && term.waiters.front().position <= term.committed) {
    term.waiters.front().action();
    term.waiters.pop_front();
  }
}

void ControllerService::publish_metrics() {
  const control::ClusterHealth health = term_ ? term_->active.health() : control::ClusterHealth{};
  active_controllers_ = term_ ? 1U : 0U;
  offline_partitions_ = health.offline_partitions;
  imbalanced_partitions_ = health.imbalanced_partitions;
  fenced_brokers_ = health.fenced_brokers;
  active_brokers_ = health.active_brokers;
}

void ControllerService::collect(std::vector<MetricSample>& samples) const {
  const auto add = [&](const char* name, std::size_t value, std::string_view help,
                       MetricKind kind = MetricKind::kGauge) {
    samples.push_back({name, "", static_cast<double>(value), kind, help});
  };
  // Prometheus reserves the suffix of the earlier names for histograms and summaries.
  const auto add_twice = [&](const char* name, const char* earlier_name, std::size_t value,
                             std::string_view help) {
    add(name, value, help);
    add(earlier_name, value, help);
  };
  add_twice("weir_controller_active_controllers", "weir_controller_active_controller_count",
            active_controllers_,
            "1 if this node is the active controller (ActiveControllerCount).");
  add_twice("weir_controller_offline_partitions", "weir_controller_offline_partitions_count",
            offline_partitions_, "Partitions without a leader (OfflinePartitionsCount).");
  add_twice(
      "weir_controller_imbalanced_partitions", "weir_controller_preferred_replica_imbalance_count",
      imbalanced_partitions_,
      "Partitions that their preferred replica does not lead (PreferredReplicaImbalanceCount).");
  add_twice("weir_controller_fenced_brokers", "weir_controller_fenced_broker_count",
            fenced_brokers_, "Registered nodes that are fenced (FencedBrokerCount).");
  add_twice("weir_controller_active_brokers", "weir_controller_active_broker_count",
            active_brokers_, "Registered nodes that are not fenced (ActiveBrokerCount).");
  add("weir_controller_unclean_leader_elections_total", unclean_elections_,
      "Elections that may have lost acknowledged records (UncleanLeaderElectionsPerSec).",
      MetricKind::kCounter);
}

}  // namespace weir::log
