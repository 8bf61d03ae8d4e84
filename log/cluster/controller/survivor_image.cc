#include "log/cluster/controller/survivor_image.h"

#include "log/cluster/controller/controller_state.h"
#include "log/format/metadata/history_ids.h"

namespace weir::log::control {
namespace {

// The lost nodes may have used epochs and ids that the survivor never learned of. Clients ignore a
// leader epoch below one that they have seen, and a producer id must not be issued twice.
constexpr std::int32_t kLeaderEpochsSkipped = 1000;
constexpr std::int64_t kProducerIdsSkipped = 1'000'000;

}  // namespace

bool SurvivorImage::is_stored(const TopicImage& topic, PartitionId index) const {
  const std::span<const PartitionImage> all = applied_.partitions(topic.id);
  const auto slot = static_cast<std::size_t>(index.value());
  return slot < all.size() && has_node(all[slot].replicas, self_.id);
}

bool SurvivorImage::is_in_sync(const TopicImage& topic, PartitionId index) const {
  const PartitionImage& state = *latest_.partition({topic.name, index});
  const BrokerImage* const registered = latest_.broker(self_.id);
  return registered != nullptr && registered->directory == self_.directory &&
         (has_node(state.isr, self_.id) || has_node(state.elr, self_.id));
}

// As the only eligible replica, the survivor is elected as soon as it is active. A partition that it
// lacks stays offline until an unclean election, so that nobody takes it for an empty one.
PartitionImage SurvivorImage::continued(const TopicImage& topic, PartitionId index) const {
  const PartitionImage& before = *latest_.partition({topic.name, index});
  PartitionImage next{.replicas = without(before.replicas, before.adding),
                      .leader_epoch = before.leader_epoch.plus(kLeaderEpochsSkipped),
                      .partition_epoch = before.partition_epoch + kLeaderEpochsSkipped};
  if (is_stored(topic, index) || is_in_sync(topic, index)) {
    if (!has_node(next.replicas, self_.id)) {
      next.replicas.push_back(self_.id);
    }
    next.elr = {self_.id};
    next.last_known_elr = {self_.id};
  }
  for (const NodeId node : next.replicas) {
    next.directories.push_back(node == self_.id ? self_.directory : Uuid());
  }
  return next;
}

std::vector<MetadataRecord> SurvivorImage::records(Timestamp now) const {
  std::vector<MetadataRecord> all = latest_.records();
  std::erase_if(all, [](const MetadataRecord& record) {
    return std::holds_alternative<ProducerIdsMetadataRecord>(record) || is_history_record(record);
  });
  for (MetadataRecord& record : all) {
    if (auto* const partition = std::get_if<PartitionMetadataRecord>(&record)) {
      partition->state = continued(*latest_.find(partition->topic_id), partition->partition_id);
    } else if (auto* const node = std::get_if<RegisterBrokerMetadataRecord>(&record)) {
      // Without endpoints, nobody dials the former addresses or waits for a session to expire.
      *node = {.broker_id = node->broker_id,
               .incarnation_id = node->incarnation_id,
               .broker_epoch = node->broker_epoch,
               .fenced = true,
               .directory = node->broker_id == self_.id ? self_.directory : node->directory,
               .rack = node->rack};
    }
  }
  all.emplace_back(ProducerIdsMetadataRecord{self_.id, latest_.broker_epoch(self_.id),
                                             latest_.next_producer_id().plus(kProducerIdsSkipped)});
  all.push_back(new_history_of_log(now));
  return all;
}

}  // namespace weir::log::control
