#include "log/cluster/controller/partition_control.h"

#include "log/cluster/controller/partition_change.h"

#include <fmt/format.h>

#include <iterator>

namespace weir::log::control {
namespace {

ControllerResult check_isr_change(const PartitionImage& current, NodeId sender,
                                  const IsrChange& change, const NodeIds& isr) {
  if (change.leader_epoch > current.leader_epoch ||
      change.partition_epoch > current.partition_epoch) {
    return {error::kNotController, "the leader has newer metadata than this controller"};
  }
  if (change.leader_epoch < current.leader_epoch) {
    return {error::kFencedLeaderEpoch, "the partition has a newer leader epoch"};
  }
  if (sender != current.leader) {
    return {error::kInvalidRequest, "only the leader can change the ISR"};
  }
  if (change.partition_epoch < current.partition_epoch) {
    return {error::kInvalidUpdateVersion, "the partition has a newer partition epoch"};
  }
  if (among(current.replicas, isr).size() != isr.size() || !has_node(isr, sender)) {
    return {error::kInvalidRequest, "the ISR must list the leader, and only distinct replicas"};
  }
  return {};
}

// KIP-841 and KIP-903. Only a present member may go without a broker epoch.
bool is_eligible(const ControllerState& state, const PartitionImage& current,
                 const IsrChange::Member& member) {
  return state.is_active(member.id) &&
         (member.broker_epoch == -1 ? has_node(current.isr, member.id)
                                    : member.broker_epoch == state.image().broker_epoch(member.id));
}

bool can_prefer(const ControllerState& state, const TopicImage& topic, PartitionId index,
                const PartitionImage& current) {
  const NodeId preferred = current.replicas.front();
  return current.leader != preferred && has_node(current.isr, preferred) &&
         !state.is_unfit(preferred, topic.name, index);
}

}  // namespace

ControllerResult alter_partition(ControllerState& state, NodeId sender, const IsrChange& change) {
  const TopicImage* topic = state.image().find(change.topic_id);
  if (topic == nullptr) {
    return {error::kUnknownTopicId,
            fmt::format("no topic has the id {}", change.topic_id.to_string())};
  }
  const TopicPartition name{topic->name, change.partition};
  const PartitionImage* current = state.image().partition(name);
  if (current == nullptr) {
    return unknown_partition(name);
  }
  NodeIds isr;
  std::ranges::transform(change.isr, std::back_inserter(isr), &IsrChange::Member::id);
  if (ControllerResult checked = check_isr_change(*current, sender, change, isr); !checked.ok()) {
    return checked;
  }
  // The partition epoch rises in any case, so that a delayed copy of the request is refused.
  PartitionChange update(state, *topic, change.partition);
  update.raise_epoch();
  for (const IsrChange::Member& member : change.isr) {
    if (!is_eligible(state, *current, member)) {
      update.commit();
      return {error::kIneligibleReplica,
              fmt::format("node {} is fenced, is stopping or has restarted", member.id)};
    }
  }
  update.set_isr(std::move(isr)).commit();
  if (state.image().partition(name)->leader != sender) {
    return {error::kNewLeaderElected, "the ISR was changed, and another replica leads now"};
  }
  return {};
}

ControllerResult elect_leader(ControllerState& state, ElectionType type, const TopicPartition& name,
                              CallFlags flags) {
  const PartitionImage* current = state.image().partition(name);
  if (current == nullptr) {
    return unknown_partition(name);
  }
  const TopicImage& topic = *state.image().find(name.topic);
  const bool is_preferred = type == ElectionType::kPreferred;
  if (is_preferred ? current->leader == current->replicas.front() : current->leader != kNoNode) {
    return flags.is_repeated ? ControllerResult{}
                             : ControllerResult{error::kElectionNotNeeded,
                                                fmt::format("node {} already leads {}",
                                                            current->leader, name.to_string())};
  }
  if (is_preferred && !can_prefer(state, topic, name.partition, *current)) {
    return {error::kPreferredLeaderNotAvailable,
            fmt::format("node {}, the preferred leader of {}, is not in sync or has damaged "
                        "records; try again when it has caught up",
                        current->replicas.front(), name.to_string())};
  }
  if (std::ranges::none_of(current->replicas, [&](NodeId node) { return state.is_active(node); })) {
    return {error::kEligibleLeadersNotAvailable,
            fmt::format("no replica of {} is running; start one", name.to_string())};
  }
  if (!flags.validate_only) {
    PartitionChange(state, topic, name.partition).elect(type).commit();
  }
  return {};
}

std::size_t rebalance_leaders(ControllerState& state, std::size_t limit) {
  std::size_t moved = 0;
  state.for_each_partition(
      [&](const TopicImage& topic, PartitionId index, const PartitionImage& current) {
        if (moved < limit && can_prefer(state, topic, index, current)) {
          PartitionChange(state, topic, index).elect(ElectionType::kPreferred).commit();
          ++moved;
        }
      });
  return moved;
}

void set_unfit(ControllerState& state, NodeId node, std::set<TopicPartition> partitions) {
  std::vector<TopicPartition> changed;
  std::ranges::set_symmetric_difference(state.unfit_of(node), partitions,
                                        std::back_inserter(changed));
  state.unfit_of(node) = std::move(partitions);
  for (const TopicPartition& name : changed) {
    if (state.image().partition(name) != nullptr) {
      PartitionChange(state, *state.image().find(name.topic), name.partition).commit();
    }
  }
}

}  // namespace weir::log::control
