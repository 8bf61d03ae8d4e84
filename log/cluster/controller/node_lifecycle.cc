#include "log/cluster/controller/node_lifecycle.h"

#include "log/format/metadata/features.h"
#include "log/format/protocol/controller_messages.h"

#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <optional>
#include <utility>

namespace weir::log {

NodeLifecycle::NodeLifecycle(NodeContext& context, Quorum& quorum)
    : context_(context), quorum_(quorum) {
  context.messenger.on<protocol::NodeVerdict>(
      context.control,
      [this](const Peer& /*from*/, const protocol::NodeVerdict& verdict) { receive(verdict); });
}

void NodeLifecycle::start() {
  context_.control.every(context_.config.heartbeat_interval, [this] { contact_controller(); });
  // The controller's own lease is little longer than an election timeout.
  if (const Duration renewal = context_.config.election_timeout / 2;
      renewal < context_.config.heartbeat_interval) {
    context_.control.every(renewal, [this] {
      if (quorum_.is_active()) {
        contact_controller();
      }
    });
  }
  on_applied();
  contact_controller();
}

void NodeLifecycle::on_applied() {
  note_progress();
  std::optional<BrokerImage> own;
  bool is_any_active = false;
  context_.directory.metadata().read([&](const MetadataImage& image) {
    for (const auto& [id, registered] : image.brokers()) {
      is_any_active = is_any_active || registered.is_active();
      if (id == context_.id()) {
        own = registered;
      }
    }
  });
  const std::int64_t epoch = own ? own->broker_epoch : -1;
  if (broker_epoch_ == -1) {
    if (own && own->incarnation_id == context_.messenger.self().incarnation) {
      broker_epoch_ = epoch;
      context_.directory.metadata_store().set_broker_epoch(epoch);
      contact_controller();
    } else if (std::exchange(replaced_broker_epoch_, epoch) != epoch) {
      contact_controller();
    }
  } else if (!own || epoch != broker_epoch_) {
    fail_as_replaced();
  } else if (own->in_controlled_shutdown && (own->fenced || !is_any_active)) {
    // If all nodes are stopping, the controller may exit before it answers.
    leave_quorum();
  }
}

void NodeLifecycle::on_leadership() {
  refused_for_ = {};  // a new controller assumes that the predecessor is alive
  contact_controller();
  finish_if_handed_over();
}

void NodeLifecycle::set_unfit(std::vector<TopicPartition> partitions) {
  constexpr std::size_t kUnfitMax = 10'000;
  unfit_ = std::move(partitions);
  unfit_.resize(std::min(unfit_.size(), kUnfitMax));
}

// The lease outlasts a failover of the controller, even one that needs a second election.
void NodeLifecycle::note_progress() {
  const NodeConfig& config = context_.config;
  last_progress_ = context_.clock.monotonic();
  if (phase_ == Phase::kRunning) {
    context_.lease->hold_until(last_progress_ +
                               3 * std::max(config.session_timeout, 2 * config.election_timeout));
    if (context_.directory.write_status().ok()) {
      // A new controller gives its predecessor only a quarter of a session.
      const MonotonicTime as_controller = quorum_.leader() == context_.id()
                                              ? quorum_.leads_until() + (config.session_timeout / 4)
                                              : MonotonicTime::max();
      // The session counts from the last heartbeat, which can precede this progress.
      context_.lease->assure_until(std::min(
          last_progress_ + config.session_timeout - config.heartbeat_interval, as_controller));
    }
  }
}

void NodeLifecycle::contact_controller() {
  if (quorum_.leader() == kNoNode || phase_ > Phase::kMovingLeaders) {
    return;
  }
  if (broker_epoch_ == -1) {
    send_registration();
  } else {
    send_heartbeat();
  }
}

void NodeLifecycle::send_registration() {
  protocol::NodeRegistration message{quorum_.epoch().value(),
                                     replaced_broker_epoch_,
                                     context_.directory.metadata_store().clean_shutdown_epoch(),
                                     context_.config.rack,
                                     {}};
  message.weir_level_max = kWeirLevel;
  std::vector<Endpoint> endpoints = context_.config.client_endpoints;
  endpoints.push_back(context_.config.node_endpoint);
  for (const Endpoint& endpoint : endpoints) {
    message.endpoints.push_back(
        {endpoint.name, endpoint.host, endpoint.port, endpoint.security_protocol});
  }
  context_.messenger.send(quorum_.leader(), message);
}

// A node that is to be a voter stays fenced until it is one. Otherwise the cluster would look healthy
// after a disk was replaced, although the next replacement would end its quorum.
void NodeLifecycle::send_heartbeat() {
  has_joined_ =
      has_joined_ || quorum_.is_voter() || !context_.config.voters.contains(context_.id());
  protocol::NodeHeartbeat message{quorum_.epoch().value(),
                                  broker_epoch_,
                                  sequence_++,
                                  has_joined_ ? quorum_.applied_offset().value() : -1,
                                  phase_ == Phase::kMovingLeaders,
                                  {}};
  message.has_full_disk = !context_.directory.write_status().ok();
  if (message.has_full_disk) {  // its leaderships move, and it may be unable to store that change
    context_.lease->assure_until(
        std::min(context_.lease->assured_until(), context_.clock.monotonic()));
  }
  for (const TopicPartition& name : unfit_) {
    message.unfit.push_back({name.topic, name.partition.value()});
  }
  context_.messenger.send(quorum_.leader(), message);
}

void NodeLifecycle::receive(const protocol::NodeVerdict& verdict) {
  if (verdict.incarnation != context_.messenger.self().incarnation) {
    return;
  }
  note_progress();
  switch (verdict.code) {
    case protocol::error::kNone:
      if (verdict.may_stop) {
        leave_quorum();
      }
      break;
    case protocol::error::kDuplicateBrokerRegistration:
      note_duplicate(verdict.message);
      break;
    case protocol::error::kStaleBrokerEpoch:
    case protocol::error::kBrokerIdNotRegistered:
      fail_as_replaced();
      break;
    default:
      context_.fail(Error(Errc::kInvalidConfig, fmt::format("the controller refuses node {}: {:?}",
                                                            context_.id(), verdict.message)));
  }
}

// The session of a crashed predecessor expires, so only a lasting refusal is final. Gaps between
// refusals, such as a pause of either node, do not count.
void NodeLifecycle::note_duplicate(const std::string& cause) {
  constexpr int kSessionsToWait = 4;
  if (broker_epoch_ != -1 || phase_ != Phase::kRunning) {
    return;
  }
  const MonotonicTime now = context_.clock.monotonic();
  refused_for_ +=
      std::min(now - std::exchange(last_refusal_, now), 2 * context_.config.heartbeat_interval);
  if (refused_for_ > kSessionsToWait * context_.config.session_timeout) {
    context_.fail(Error(Errc::kInvalidConfig, cause));
  }
}

void NodeLifecycle::fail_as_replaced() {
  if (phase_ != Phase::kRunning) {
    leave_quorum();
    return;
  }
  context_.fail(Error(Errc::kFenced,
                      fmt::format("node {} was unregistered, or another process has registered "
                                  "with its id; make sure that the id is unique, then restart it",
                                  context_.id())));
}

void NodeLifecycle::shut_down(std::function<void()> done) {
  constexpr Duration kMovingLeadersMax = std::chrono::seconds(30);
  if (phase_ == Phase::kStopped) {
    done();
    return;
  }
  on_stopped_.push_back(std::move(done));
  if (phase_ == Phase::kRunning) {
    phase_ = Phase::kMovingLeaders;
    context_.lease->hold_until(MonotonicTime::max());  // its heartbeats are about to end
    context_.lease->assure_until(MonotonicTime::max());
    phase_deadline_ = context_.clock.monotonic() + kMovingLeadersMax;
    if (broker_epoch_ == -1) {
      leave_quorum();  // this incarnation has led nothing
    }
    poll_shutdown();
  }
}

void NodeLifecycle::poll_shutdown() {
  constexpr int kPollsPerHeartbeat = 8;
  const NodeConfig& config = context_.config;
  const MonotonicTime now = context_.clock.monotonic();
  contact_controller();
  if (phase_ == Phase::kMovingLeaders &&
      (now >= phase_deadline_ ||
       now - last_progress_ > std::max(config.session_timeout, 3 * config.election_timeout))) {
    WEIR_INFO("stopping without the controller's consent, because it has not answered node={}",
              context_.id());
    leave_quorum();
  }
  finish_if_handed_over();
  if (phase_ != Phase::kStopped) {
    context_.control.post_after(config.heartbeat_interval / kPollsPerHeartbeat,
                                [this] { poll_shutdown(); });
  }
}

void NodeLifecycle::leave_quorum() {
  if (phase_ != Phase::kMovingLeaders) {
    return;
  }
  phase_ = Phase::kLeavingQuorum;
  const bool is_leader = quorum_.leader() == context_.id();
  const bool has_successor = quorum_.retire();
  // The successor may need this node's vote.
  phase_deadline_ = context_.clock.monotonic() +
                    (is_leader && has_successor ? context_.config.election_timeout : Duration());
  finish_if_handed_over();
}

void NodeLifecycle::finish_if_handed_over() {
  const bool has_other_leader = quorum_.leader() != kNoNode && quorum_.leader() != context_.id();
  if (phase_ == Phase::kLeavingQuorum &&
      (has_other_leader || context_.clock.monotonic() >= phase_deadline_)) {
    phase_ = Phase::kStopped;
    for (const std::function<void()>& done : std::exchange(on_stopped_, {})) {
      done();
    }
  }
}

}  // namespace weir::log
