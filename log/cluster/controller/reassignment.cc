#include "log/cluster/controller/reassignment.h"

#include "log/cluster/controller/partition_change.h"
#include "log/cluster/controller/replica_placement.h"
#include "log/coordinator/group/offsets_codec.h"
#include "log/coordinator/share/share_state.h"
#include "log/coordinator/transaction/transactions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace weir::log::control {
namespace {

void replicate_topic(ControllerState& state, const TopicImage& topic,
                     const std::vector<PlacementNode>& nodes, std::size_t factor) {
  std::vector<TopicPartition> scarce;
  state.for_each_partition(
      topic, [&](const TopicImage& /*topic*/, PartitionId index, const PartitionImage& current) {
        if (current.replicas.size() < factor && !is_being_reassigned(current)) {
          scarce.push_back({topic.name, index});
        }
      });
  if (scarce.empty()) {
    return;
  }
  const std::vector<NodeIds> targets = place_replicas(nodes, scarce.size(), factor, state.rng());
  for (std::size_t i = 0; i < scarce.size(); ++i) {
    reassign(state, {scarce[i], targets[i]});
  }
  state.notify(Notice::Kind::kInfo,
               fmt::format("adding replicas to an internal topic topic={} partitions={} "
                           "replication_factor={}",
                           topic.name, scarce.size(), factor));
}

}  // namespace

ControllerResult check_replicas(const MetadataImage& image, const NodeIds& replicas) {
  if (replicas.empty()) {
    return {error::kInvalidReplicaAssignment, "a partition needs at least one replica"};
  }
  std::set<NodeId> seen;
  for (const NodeId node : replicas) {
    if (image.broker(node) == nullptr) {
      return {error::kInvalidReplicaAssignment,
              fmt::format("node {} is not registered; start it, or choose another node", node)};
    }
    if (!seen.insert(node).second) {
      return {error::kInvalidReplicaAssignment,
              fmt::format("node {} is listed twice among the replicas of a partition", node)};
    }
  }
  return {};
}

ControllerResult reassign(ControllerState& state, const PartitionMove& move, CallFlags flags) {
  const PartitionImage* current = state.image().partition(move.partition);
  if (current == nullptr) {
    return unknown_partition(move.partition);
  }
  if (move.replicas) {
    if (ControllerResult checked = check_replicas(state.image(), *move.replicas); !checked.ok()) {
      return checked;
    }
  } else if (!is_being_reassigned(*current) && !flags.is_repeated) {
    return {error::kNoReassignmentInProgress,
            fmt::format("{} is not being reassigned", move.partition.to_string())};
  }
  // A new target starts from the original replicas, so min ISR does not change before completion.
  const NodeIds original = without(current->replicas, current->adding);
  const NodeIds target = move.replicas.value_or(original);
  NodeIds removing = without(original, target);
  NodeIds replicas = target;
  replicas.insert(replicas.end(), removing.begin(), removing.end());

  const NodeIds& complete = current->isr.empty() ? current->elr : current->isr;
  if (!complete.empty() && among(complete, replicas).empty()) {
    return {error::kInvalidReplicaAssignment,
            fmt::format("only the added replicas {} have all records of {}; wait until one of "
                        "the replicas {} is in sync",
                        fmt::join(complete, ","), move.partition.to_string(),
                        fmt::join(original, ","))};
  }
  if (!flags.validate_only) {
    PartitionChange(state, *state.image().find(move.partition.topic), move.partition.partition)
        .assign(std::move(replicas), without(target, original), std::move(removing))
        .commit();
  }
  return {};
}

void replicate_internal_topics(ControllerState& state) {
  std::vector<PlacementNode> nodes;
  for (const auto& [id, registered] : state.image().brokers()) {
    if (registered.is_active()) {
      nodes.push_back({id, registered.rack});
    }
  }
  const auto factor = static_cast<std::size_t>(state.settings().replication_factor);
  for (const std::string_view name : {kOffsetsTopic, kTransactionTopic, kShareStateTopic}) {
    const TopicImage* topic = state.image().find(std::string(name));
    if (topic != nullptr && nodes.size() >= factor) {
      replicate_topic(state, *topic, nodes, factor);
    }
  }
}

}  // namespace weir::log::control
