#include "log/cluster/controller/broker_control.h"

#include "log/cluster/controller/partition_change.h"
#include "log/cluster/controller/partition_control.h"
#include "log/directory/directory_layout.h"
#include "log/storage/partition/topic_settings.h"

#include <fmt/format.h>

namespace weir::log::control {
namespace {

// Empty for the registration that a directory wrote before it joined a cluster.
std::string node_address_of(const BrokerImage& node) {
  return node.endpoints.empty() ? "" : node.endpoints.back().address();
}

}  // namespace

BrokerControl::BrokerControl(ControllerState& state, MonotonicTime now)
    : state_(state), sessions_(state.settings().session_timeout, now), started_(now) {
  for (const auto& [id, registered] : state.image().brokers()) {
    const bool has_stopped = registered.fenced && registered.in_controlled_shutdown;
    if (!has_stopped && !registered.endpoints.empty()) {
      sessions_.assume(id, now);
    }
  }
}

ControllerResult BrokerControl::register_node(Registration request, MonotonicTime now) {
  sessions_.advance(now);
  BrokerImage& node = request.node;
  const NodeId id = node.broker_id;
  if (id < 0 || node.directory.is_zero() || node.endpoints.empty()) {
    return {error::kInvalidRequest, "a registration needs a node id, a directory and an address"};
  }
  // This also stops the controller's own node if a later release has raised the level.
  if (const std::int16_t level = state_.image().weir_level(); request.weir_level_max < level) {
    return {error::kUnsupportedVersion, outdated_node_text(id, request.weir_level_max, level)};
  }
  if (const BrokerImage* found = state_.image().broker(id)) {
    const BrokerImage present = *found;
    if (present.incarnation_id == node.incarnation_id) {
      return {};  // KAFKA-16952: a repeated request keeps its broker epoch
    }
    if (ControllerResult checked = check_successor(present, request); !checked.ok()) {
      return checked;
    }
    if (!present.fenced) {
      fence({id});
    }
    if (present.directory != node.directory) {
      distrust(id, Loss::kDisk);
      state_.notify(Notice::Kind::kWarning,
                    fmt::format("a node has a new data directory and copies its replicas again "
                                "node={} directory={}",
                                id, node.directory.to_string()));
    } else if (request.clean_shutdown_epoch != present.broker_epoch) {
      distrust(id, Loss::kPageCache);
    }
  } else if (request.replaced_broker_epoch != -1) {
    return {error::kStaleBrokerEpoch, fmt::format("node {} was unregistered", id)};
  }
  node.broker_epoch = state_.next_offset().value();
  node.fenced = true;
  node.in_controlled_shutdown = false;
  state_.notify(Notice::Kind::kInfo,
                fmt::format("node registered node={} broker_epoch={}", id, node.broker_epoch));
  state_.write(std::move(node));
  state_.unfit_of(id).clear();
  sessions_.end(id);
  sessions_.touch(id);
  return {};
}

ControllerResult BrokerControl::check_successor(const BrokerImage& present,
                                                const Registration& request) const {
  // The directory lock proves that a predecessor on the same directory and address has exited.
  const bool is_restart = present.directory == request.node.directory &&
                          node_address_of(present) == node_address_of(request.node);
  if (!is_restart && sessions_.live(present.broker_id) != nullptr) {
    return {
        error::kDuplicateBrokerRegistration,
        fmt::format("node id {} is in use by a running node at {:?} with directory id {}; stop "
                    "that node, or choose another node id",
                    present.broker_id, node_address_of(present), present.directory.to_string())};
  }
  return check_epoch(present.broker_id, request.replaced_broker_epoch);
}

ControllerResult BrokerControl::check_epoch(NodeId node, std::int64_t broker_epoch) const {
  const BrokerImage* registered = state_.image().broker(node);
  if (registered == nullptr) {
    return {error::kBrokerIdNotRegistered, fmt::format("node {} is not registered", node)};
  }
  if (registered->broker_epoch != broker_epoch) {
    return {error::kStaleBrokerEpoch, fmt::format("node {} has broker epoch {}, not {}", node,
                                                  registered->broker_epoch, broker_epoch)};
  }
  return {};
}

Verdict BrokerControl::heartbeat(Heartbeat beat, MonotonicTime now) {
  sessions_.advance(now);
  if (ControllerResult checked = check_epoch(beat.node, beat.broker_epoch); !checked.ok()) {
    return {std::move(checked)};
  }
  const bool is_fenced = state_.image().broker(beat.node)->fenced;
  const bool is_stopping = state_.image().broker(beat.node)->in_controlled_shutdown;
  if (is_fenced && is_stopping) {
    return {.may_stop = true};
  }
  if (sessions_.is_outdated(beat.node, beat.sequence)) {
    return {};
  }
  BrokerSessions::Session& session = sessions_.touch(beat.node);
  session.sequence = beat.sequence;
  session.metadata_offset = beat.metadata_offset;
  set_unfit(state_, beat.node, std::move(beat.unfit));
  if (beat.wants_shutdown || is_stopping) {
    return {.may_stop = continue_shutdown(beat.node, session)};
  }
  // KAFKA-13959: the target is the registration, not the end of a log that keeps growing.
  if (is_fenced && beat.metadata_offset.value() > beat.broker_epoch) {
    unfence(beat.node);
  }
  return {};
}

bool BrokerControl::continue_shutdown(NodeId node, BrokerSessions::Session& session) {
  const BrokerImage present = *state_.image().broker(node);
  if (!present.in_controlled_shutdown) {
    evict({node});
    state_.write(BrokerChangeMetadataRecord{node, present.broker_epoch, std::nullopt, true});
    state_.notify(Notice::Kind::kInfo, fmt::format("node is shutting down node={}", node));
  }
  if (!present.fenced) {
    // KAFKA-14292: the target is set once.
    session.shutdown_offset = session.shutdown_offset.value_or(state_.next_offset());
    for (const auto& [id, other] : state_.image().brokers()) {
      const BrokerSessions::Session* known = sessions_.live(id);
      if (other.is_active() && known != nullptr &&
          known->metadata_offset < *session.shutdown_offset) {
        return false;
      }
    }
    state_.write(BrokerChangeMetadataRecord{node, present.broker_epoch, true});
  }
  sessions_.end(node);
  return true;
}

void BrokerControl::fence_expired(MonotonicTime now) {
  sessions_.advance(now);
  NodeIds expired;
  for (const auto& [id, registered] : state_.image().brokers()) {
    if (!registered.fenced && sessions_.live(id) == nullptr) {
      expired.push_back(id);
      state_.notify(Notice::Kind::kWarning,
                    fmt::format("node fenced because its heartbeats stopped node={}", id));
    }
  }
  // KAFKA-13173: none of them may be elected in place of another.
  if (!expired.empty()) {
    fence(expired);
  }
}

void BrokerControl::evict(const NodeIds& nodes) {
  state_.for_each_partition(
      [&](const TopicImage& topic, PartitionId index, const PartitionImage& current) {
        if (std::ranges::find_first_of(current.isr, nodes) != current.isr.end()) {
          PartitionChange(state_, topic, index).evict(nodes).commit();
        }
      });
}

void BrokerControl::fence(const NodeIds& nodes) {
  evict(nodes);
  for (const NodeId node : nodes) {
    state_.write(BrokerChangeMetadataRecord{node, state_.image().broker_epoch(node), true});
  }
}

void BrokerControl::unfence(NodeId node) {
  state_.write(BrokerChangeMetadataRecord{node, state_.image().broker_epoch(node), false});
  state_.notify(Notice::Kind::kInfo, fmt::format("node unfenced node={}", node));
  state_.for_each_partition(
      [&](const TopicImage& topic, PartitionId index, const PartitionImage& current) {
        if (current.leader == kNoNode && has_node(current.replicas, node)) {
          PartitionChange(state_, topic, index).commit();
        }
      });
}

// The node is fenced, and so in no ISR.
void BrokerControl::distrust(NodeId node, Loss loss) {
  state_.for_each_partition(
      [&](const TopicImage& topic, PartitionId index, const PartitionImage& current) {
        if (!has_node(current.elr, node) && !has_node(current.last_known_elr, node)) {
          return;
        }
        PartitionChange change(state_, topic, index);
        if (loss == Loss::kDisk) {
          change.remove_from_elr({node}).remove_last_known_leader(node).commit();
        } else if (is_memory_topic(topic.config) && !is_internal_topic(topic.name)) {
          change.remove_from_elr({node}).commit();
        }
      });
}

ControllerResult BrokerControl::unregister_node(NodeId node, CallFlags flags) {
  const BrokerImage* registered = state_.image().broker(node);
  if (registered == nullptr) {
    return flags.is_repeated ? ControllerResult{} : check_epoch(node, -1);
  }
  if (!registered->fenced) {
    return {error::kInvalidRequest, fmt::format("node {} is running; stop it first", node)};
  }
  std::size_t hosted = 0;
  TopicPartition example;
  state_.for_each_partition(
      [&](const TopicImage& topic, PartitionId index, const PartitionImage& current) {
        if (has_node(current.replicas, node) && hosted++ == 0) {
          example = {topic.name, index};
        }
      });
  if (hosted > 0) {
    return {error::kInvalidRequest,
            fmt::format("node {} still has {} replicas, such as {}; reassign them first", node,
                        hosted, example.to_string())};
  }
  if (!flags.validate_only) {
    state_.write(UnregisterBrokerMetadataRecord{node, registered->broker_epoch});
    state_.notify(Notice::Kind::kInfo, fmt::format("node unregistered node={}", node));
    state_.unfit_of(node).clear();
    sessions_.end(node);
  }
  return {};
}

NodeIds BrokerControl::starting_voters() const {
  constexpr int kSessionsToWait = 3;
  NodeIds starting;
  if (sessions_.now() - started_ > kSessionsToWait * state_.settings().session_timeout) {
    return starting;
  }
  for (const NodeId voter : state_.settings().voters) {
    const BrokerImage* registered = state_.image().broker(voter);
    const BrokerSessions::Session* session = sessions_.live(voter);
    if (registered == nullptr || registered->endpoints.empty() ||
        (registered->fenced && session != nullptr && !session->is_assumed)) {
      starting.push_back(voter);
    }
  }
  return starting;
}

}  // namespace weir::log::control
