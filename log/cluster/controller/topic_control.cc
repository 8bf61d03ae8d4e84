#include "log/cluster/controller/topic_control.h"

#include "log/cluster/controller/partition_change.h"
#include "log/cluster/controller/reassignment.h"
#include "log/cluster/controller/replica_placement.h"
#include "log/coordinator/group/offsets_codec.h"
#include "log/coordinator/share/share_state.h"
#include "log/coordinator/transaction/transactions.h"
#include "log/directory/directory_layout.h"
#include "log/directory/growth_rules.h"
#include "log/directory/topic_rules.h"
#include "log/format/metadata/min_isr.h"
#include "log/format/metadata/topic_defaults.h"
#include "log/storage/partition/default_settings.h"
#include "log/storage/partition/topic_settings.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace weir::log::control {
namespace {

// For the errors of topic_rules.h.
ControllerResult topic_refusal(const Error& cause) {
  switch (cause.code()) {
    case Errc::kTopicExists:
      return {error::kTopicAlreadyExists, cause.message()};
    case Errc::kInvalidTopic:
      return {error::kInvalidTopic, cause.message()};
    case Errc::kInvalidConfig:
      return {error::kInvalidConfig, cause.message()};
    default:
      return {error::kInvalidPartitions, cause.message()};
  }
}

ControllerResult unknown_topic(const std::string& name) {
  return {error::kUnknownTopicOrPartition, fmt::format("topic {} does not exist", name)};
}

struct NewPartitions {
  std::string topic;
  std::int32_t count = 0;
  std::int32_t factor = 0;
  std::vector<NodeIds> assignment;
};

ControllerResult place_partitions(ControllerState& state, NewPartitions& wanted) {
  std::vector<PlacementNode> nodes;
  NodeIds ids;
  for (const auto& [id, registered] : state.image().brokers()) {
    nodes.push_back({id, registered.rack, registered.is_active()});
    ids.push_back(id);
  }
  if (wanted.factor < 1) {
    return {error::kInvalidReplicationFactor,
            fmt::format("topic {} cannot have replication factor {}; give at least 1, or -1 for "
                        "the default",
                        wanted.topic, wanted.factor)};
  }
  if (std::cmp_greater(wanted.factor, nodes.size())) {
    return {error::kInvalidReplicationFactor,
            fmt::format("topic {} cannot have replication factor {}: the registered nodes are "
                        "[{}]; start more nodes or lower the factor",
                        wanted.topic, wanted.factor, fmt::join(ids, ","))};
  }
  if (std::ranges::none_of(nodes, &PlacementNode::is_active)) {
    return {error::kInvalidReplicationFactor,
            fmt::format("no node can lead topic {}: all are fenced or stopping; start one",
                        wanted.topic)};
  }
  wanted.assignment = place_replicas(nodes, static_cast<std::size_t>(wanted.count),
                                     static_cast<std::size_t>(wanted.factor), state.rng());
  return {};
}

ControllerResult check_assignment(const ControllerState& state, const NewPartitions& wanted) {
  if (std::cmp_not_equal(wanted.assignment.size(), wanted.count)) {
    return {error::kInvalidReplicaAssignment,
            fmt::format("topic {} gets {} partitions, but the assignment lists {}", wanted.topic,
                        wanted.count, wanted.assignment.size())};
  }
  for (const NodeIds& replicas : wanted.assignment) {
    if (ControllerResult checked = check_replicas(state.image(), replicas); !checked.ok()) {
      return checked;
    }
    if (std::cmp_not_equal(replicas.size(), wanted.factor)) {
      return {error::kInvalidReplicaAssignment,
              fmt::format("each partition of topic {} needs {} replicas, but one has {}",
                          wanted.topic, wanted.factor, replicas.size())};
    }
    if (std::ranges::none_of(replicas, [&](NodeId node) { return state.is_active(node); })) {
      return {error::kInvalidReplicaAssignment,
              fmt::format("none of the nodes {} can lead a partition of topic {}: all are fenced "
                          "or stopping; start one, or choose other nodes",
                          fmt::join(replicas, ","), wanted.topic)};
    }
  }
  return {};
}

// Checks the assignment, or makes one.
ControllerResult assign_partitions(ControllerState& state, NewPartitions& wanted) {
  if (wanted.count > kPartitionsPerCallMax) {
    return {
        error::kInvalidPartitions,
        fmt::format("topic {} cannot get {} partitions in one request; add at most {} at a time",
                    wanted.topic, wanted.count, kPartitionsPerCallMax)};
  }
  return wanted.assignment.empty() ? place_partitions(state, wanted)
                                   : check_assignment(state, wanted);
}

// Below min ISR, nothing can be committed, so the replicas that are down are eligible leaders.
std::vector<PartitionImage> first_states(const ControllerState& state, const TopicConfig& config,
                                         const std::vector<NodeIds>& assignment) {
  std::vector<PartitionImage> partitions;
  for (const NodeIds& replicas : assignment) {
    PartitionImage& partition = partitions.emplace_back();
    partition.replicas = replicas;
    for (const NodeId node : replicas) {
      partition.directories.push_back(state.image().broker(node)->directory);
      if (state.is_active(node)) {
        partition.isr.push_back(node);
      }
    }
    partition.leader = partition.isr.front();
    if (partition.isr.size() < min_isr_of(config, partition)) {
      partition.elr = without(replicas, partition.isr);
    }
  }
  return partitions;
}

// Writes the records of `plan`, which is given the placement of the `wanted` partitions.
template <class Plan>
ControllerResult add_partitions(ControllerState& state, NewPartitions wanted,
                                const TopicConfig& config, CallFlags flags, const Plan& plan) {
  ControllerResult assigned;
  PlannedRecords records = plan([&](std::int32_t count) -> Result<std::vector<PartitionImage>> {
    wanted.count = count;
    assigned = assign_partitions(state, wanted);
    if (!assigned.ok()) {
      return Error(Errc::kInvalidArgument, assigned.message);
    }
    return first_states(state, config, wanted.assignment);
  });
  if (!records.ok()) {
    return assigned.ok() ? topic_refusal(records.error()) : assigned;
  }
  return state.write_atomically(*std::move(records), flags);
}

// If the ISR meets a lowered min ISR, the high watermark can pass the ELR's members. After a change to fsync, a
// member that has lost its page cache would no longer be noticed. A partition without a leader keeps
// its ELR, because nothing else says where its records are; the election applies the new min ISR.
void clear_outdated_elrs(ControllerState& state, const TopicImage& altered,
                         const TopicConfig& config) {
  const bool becomes_fsync = is_memory_topic(altered.config) && !is_memory_topic(config);
  state.for_each_partition(
      altered, [&](const TopicImage& topic, PartitionId index, const PartitionImage& current) {
        if (current.leader != kNoNode && !current.elr.empty() &&
            (becomes_fsync || current.isr.size() >= min_isr_of(config, current))) {
          PartitionChange(state, topic, index).remove_from_elr(current.elr).commit();
        }
      });
}

// New settings may allow an unclean election.
void elect_missing_leaders(ControllerState& state, const TopicImage& altered) {
  state.for_each_partition(
      altered, [&](const TopicImage& topic, PartitionId index, const PartitionImage& current) {
        if (current.leader == kNoNode) {
          PartitionChange(state, topic, index).commit();
        }
      });
}

ControllerResult alter_topic_defaults(ControllerState& state, const TopicDefaultsChange& change) {
  const TopicConfig before = state.image().topic_defaults();
  const TopicConfig after = change.applied_to(before);
  if (after == before) {
    return {};
  }
  for (const auto& [name, topic] : state.image().topics()) {
    clear_outdated_elrs(state, topic, with_defaults(name, topic.config, after));
  }
  ControllerResult result = state.write_atomically(change.records(before));
  state.notify(before.empty() ? Notice::Kind::kInfo : Notice::Kind::kWarning,
               fmt::format(R"(a starting node changed the topic defaults from="{}" to="{}")",
                           defaults_text(before), defaults_text(after)));
  for (const auto& [name, topic] : state.image().topics()) {
    elect_missing_leaders(state, topic);
  }
  return result;
}

}  // namespace

ControllerResult create_topic(ControllerState& state, TopicSpec spec, const Uuid& id,
                              std::vector<NodeIds> assignment, CallFlags flags) {
  const TopicImage* same_id = state.image().find(id);
  if ((same_id != nullptr && same_id->name == spec.name) || state.image().was_removed(id)) {
    return {};
  }
  if (same_id != nullptr || id.is_zero()) {
    return {error::kInvalidRequest,
            fmt::format("topic {} cannot have the id {}; try again", spec.name, id.to_string())};
  }
  if (!assignment.empty()) {
    spec.partitions = static_cast<std::int32_t>(assignment.size());
    spec.replication_factor = static_cast<std::int32_t>(assignment.front().size());
  } else if (spec.replication_factor == -1) {
    spec.replication_factor = state.settings().replication_factor;
  }
  const TopicConfig config = with_defaults(spec.name, spec.config, state.image().topic_defaults());
  return add_partitions(state, {spec.name, 0, spec.replication_factor, std::move(assignment)},
                        config, flags, [&](const PartitionPlacement& place) {
                          return plan_topic_creation(state.image(), spec, id, place);
                        });
}

ControllerResult create_internal_topic(ControllerState& state, const std::string& name,
                                       const Uuid& id, CallFlags flags) {
  if (name != kOffsetsTopic && name != kTransactionTopic && name != kShareStateTopic) {
    return {error::kInvalidTopic, fmt::format("topic {} is not a coordinator's topic", name)};
  }
  if (state.image().find(name) != nullptr) {
    return {};
  }
  const std::int32_t partitions = name == kTransactionTopic
                                      ? state.settings().transaction_partitions
                                      : state.settings().offsets_partitions;
  return create_topic(state, internal_topic_spec(name, partitions), id, {}, flags);
}

ControllerResult grow_topic(ControllerState& state, const std::string& name,
                            std::int32_t partitions, std::vector<NodeIds> assignment,
                            CallFlags flags) {
  if (const Status checked = check_name_may_grow(name); !checked.ok()) {
    return topic_refusal(checked.error());
  }
  const TopicImage* topic = state.image().find(name);
  if (topic == nullptr) {
    return unknown_topic(name);
  }
  if (flags.is_repeated && topic->partitions == partitions) {
    return {};
  }
  const PartitionImage& first = state.image().partitions(topic->id).front();
  const auto factor = static_cast<std::int32_t>(first.replicas.size() - first.removing.size());
  const TopicImage before = *topic;
  ControllerResult result = add_partitions(
      state, {name, 0, factor, std::move(assignment)}, topic->effective_config(), flags,
      [&](const PartitionPlacement& place) {
        return plan_topic_growth(state.image(), before, partitions, OrderedGrowth::kRefuse, place);
      });
  if (result.ok() && !flags.validate_only) {
    state.notify(
        {growth_may_reorder_keys(before, partitions) ? Notice::Kind::kWarning : Notice::Kind::kInfo,
         topic_growth_message(before, partitions), partitions - before.partitions});
  }
  return result;
}

ControllerResult delete_topic(ControllerState& state, const Uuid& id, CallFlags flags) {
  const TopicImage* topic = state.image().find(id);
  if (topic == nullptr) {
    return flags.is_repeated
               ? ControllerResult{}
               : ControllerResult{error::kUnknownTopicId,
                                  fmt::format("no topic has the id {}", id.to_string())};
  }
  PlannedRecords records = plan_topic_deletion(*topic);
  return records.ok() ? state.write_atomically(*std::move(records), flags)
                      : topic_refusal(records.error());
}

ControllerResult alter_topic(ControllerState& state, const std::string& name,
                             const TopicConfig& set, const std::vector<std::string>& remove,
                             CallFlags flags) {
  if (name == kAllTopics) {
    return alter_topic_defaults(state, {set, remove});
  }
  const TopicImage* altered = state.image().find(name);
  if (altered == nullptr) {
    return unknown_topic(name);
  }
  PlannedRecords records = plan_topic_change(*altered, set, remove);
  if (!records.ok()) {
    return topic_refusal(records.error());
  }
  if (flags.validate_only) {
    return {};
  }
  const TopicConfig config = changed_config(*altered, set, remove);
  clear_outdated_elrs(state, *altered, with_defaults(name, config, state.image().topic_defaults()));
  ControllerResult result = state.write_atomically(*std::move(records));
  elect_missing_leaders(state, *altered);
  return result;
}

}  // namespace weir::log::control
