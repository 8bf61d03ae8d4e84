#include "tests/cluster/sim/controller_checker.h"

#include "log/format/metadata/min_isr.h"
#include "tests/cluster/sim/replica_checker.h"

#include <algorithm>

namespace weir::log::sim {
namespace {

bool is_subset(const NodeIds& part, const NodeIds& whole) {
  return std::ranges::all_of(part, [&](NodeId node) { return has_node(whole, node); });
}

}  // namespace

std::string describe(const PartitionHistory& partition) {
  const PartitionImage& state = partition.state;
  return fmt::format("{} leader={} epochs={}/{} replicas={} isr={} elr={} last={} min_isr={}",
                     partition.name.to_string(), state.leader, state.leader_epoch.value(),
                     state.partition_epoch, state.replicas, state.isr, state.elr,
                     state.last_known_elr, partition.min_isr);
}

void ControllerChecker::commit(const std::vector<MetadataRecord>& batch) {
  registered_.clear();
  new_disks_.clear();
  for (const MetadataRecord& record : batch) {
    if (const auto* broker = std::get_if<BrokerImage>(&record)) {
      check_registration(*broker);
    }
  }
  for (const MetadataRecord& record : batch) {
    const Status applied = history_.image.apply(record);
    WEIR_SIM_CHECK(simulation_, applied.ok(), "committed metadata is consistent", "{}",
                   applied.error().to_string());
    const auto* change = std::get_if<PartitionChangeMetadataRecord>(&record);
    if (change != nullptr && applied.ok()) {
      const TopicImage& topic = *history_.image.find(change->topic_id);
      update(topic, change->partition_id,
             *history_.image.partition({topic.name, change->partition_id}));
    }
  }
  for (PartitionHistory& partition : history_.partitions) {
    partition.is_deleted = history_.image.find(partition.topic_id) == nullptr;
  }
  std::erase_if(history_.current, [](const auto& entry) { return entry.second->is_deleted; });
  for (const auto& [name, topic] : history_.image.topics()) {
    PartitionId index(0);
    for (const PartitionImage& state : history_.image.partitions(topic.id)) {
      check_state(update(topic, std::exchange(index, index.next()), state));
    }
  }
}

void ControllerChecker::check_registration(const BrokerImage& broker) {
  registered_.insert(broker.broker_id);
  const BrokerImage* before = history_.image.broker(broker.broker_id);
  if (before == nullptr) {
    return;
  }
  WEIR_SIM_CHECK(simulation_, broker.broker_epoch > before->broker_epoch, "broker epochs rise",
                 "node {} goes from {} to {}", broker.broker_id, before->broker_epoch,
                 broker.broker_epoch);
  if (broker.directory != before->directory) {
    new_disks_.insert(broker.broker_id);
  }
}

PartitionHistory& ControllerChecker::update(const TopicImage& topic, PartitionId index,
                                            const PartitionImage& state) {
  const TopicPartition name{topic.name, index};
  PartitionHistory*& partition = history_.current[name];
  const bool is_new = partition == nullptr || partition->topic_id != topic.id;
  if (is_new) {
    partition = &history_.partitions.emplace_back(simulation_, name, topic);
  }
  const PartitionImage before = std::exchange(partition->state, state);
  partition->min_isr = min_isr_of(topic.config, state);
  partition->lowest_min_isr = std::min(partition->lowest_min_isr, partition->min_isr);
  const NodeId leader = partition->leaders.emplace(state.leader_epoch, state.leader).first->second;
  WEIR_SIM_CHECK(simulation_, leader == state.leader, "a leader epoch has one leader",
                 "{}; it was {}", describe(*partition), leader);
  if (!is_new && before != state) {
    simulation_.note(describe(*partition));
    check_change(*partition, topic, before);
    check_candidates(simulation_, *partition);
  }
  return *partition;
}

void ControllerChecker::check_state(const PartitionHistory& partition) {
  const PartitionImage& state = partition.state;
  const auto require = [&](bool holds, const char* invariant) {
    WEIR_SIM_CHECK(simulation_, holds, invariant, "{}", describe(partition));
  };
  require(is_subset(state.isr, state.replicas) && is_subset(state.elr, state.replicas),
          "the ISR and the ELR consist of replicas");
  require(state.leader == kNoNode || has_node(state.isr, state.leader), "the leader is in the ISR");
  require(std::ranges::none_of(state.elr, [&](NodeId node) { return has_node(state.isr, node); }),
          "no replica is in both the ISR and the ELR");
  require(state.isr.size() < partition.min_isr || state.elr.empty(),
          "the ELR is empty while the ISR has its minimum size");
  for (const NodeId node : new_disks_) {
    require(!has_node(state.isr, node) && !has_node(state.elr, node),
            "a node with a new disk is in no ISR or ELR");
  }
  // A one-node directory has no endpoints, and its node leads although it is fenced.
  for (const NodeId node : state.isr) {
    const BrokerImage* broker = history_.image.broker(node);
    require(broker == nullptr || broker->endpoints.empty() || !broker->fenced,
            "a fenced node is in no ISR");
  }
}

void ControllerChecker::check_change(PartitionHistory& partition, const TopicImage& topic,
                                     const PartitionImage& before) {
  const PartitionImage& state = partition.state;
  WEIR_SIM_CHECK(
      simulation_,
      state.partition_epoch > before.partition_epoch && state.leader_epoch >= before.leader_epoch,
      "partition and leader epochs rise", "{}", describe(partition));
  partition.was_reassigned = partition.was_reassigned || state.replicas != before.replicas;
  if (state.leader == kNoNode || state.leader == before.leader) {
    return;
  }
  simulation_.count("partition elections");
  if (has_node(before.elr, state.leader)) {
    simulation_.count("elections from the ELR");
  }
  if (has_node(before.isr, state.leader) || has_node(before.elr, state.leader)) {
    return;
  }
  const auto setting = topic.config.find("unclean.leader.election.enable");
  const bool may_be_unclean = history_.allows_unclean_elections ||
                              partition.needs_operator(before) ||
                              (setting != topic.config.end() && setting->second == "true");
  // The same record may remove the last eligible replica.
  const auto is_removed = [&](NodeId node) {
    return registered_.contains(node) || !has_node(state.replicas, node);
  };
  const bool is_last_leader =
      std::ranges::all_of(before.elr, is_removed) && has_node(before.last_known_elr, state.leader);
  WEIR_SIM_CHECK(simulation_, may_be_unclean || is_last_leader,
                 "a new leader comes from the ISR or the ELR, or was the last leader", "{}",
                 describe(partition));
  // The last leader of an `fsync` topic has kept its records.
  if (may_be_unclean || !partition.is_durable) {
    partition.may_have_lost = true;
    simulation_.count("unclean elections");
  }
}

}  // namespace weir::log::sim
