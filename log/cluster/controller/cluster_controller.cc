#include "log/cluster/controller/cluster_controller.h"

#include "log/cluster/controller/partition_change.h"
#include "log/cluster/controller/partition_control.h"
#include "log/cluster/controller/reassignment.h"
#include "log/directory/kafka_files.h"
#include "log/format/metadata/setting_changes.h"

namespace weir::log::control {

ClusterController::ClusterController(ControllerSettings settings, MetadataImage image,
                                     Offset log_end, MonotonicTime now)
    : state_(std::move(settings), std::move(image), log_end),
      brokers_(state_, now),
      next_rebalance_(now + state_.settings().leader_rebalance_interval) {
  if (state_.image().is_empty()) {
    std::vector<MetadataRecord> levels = first_metadata_records({}, log_end);
    std::erase_if(levels, [](const MetadataRecord& record) {
      return !std::holds_alternative<FeatureLevelMetadataRecord>(record);
    });
    state_.write_atomically(std::move(levels));
  }
  // No node can be too old for it, because the handshake refuses those.
  if (std::vector<MetadataRecord> raised = plan_weir_level(state_.image()); !raised.empty()) {
    state_.write_atomically(std::move(raised));
  }
  // This also takes the fenced node of a directory that has just become a cluster out of its ISRs.
  state_.for_each_partition(
      [this](const TopicImage& topic, PartitionId index, const PartitionImage& /*current*/) {
        PartitionChange(state_, topic, index).commit();
      });
}

void ClusterController::tick(MonotonicTime now) {
  constexpr std::size_t kElectionsPerTickMax = 1000;  // as in Kafka
  brokers_.fence_expired(now);
  const Duration interval = state_.settings().leader_rebalance_interval;
  if (interval > Duration::zero() && now >= next_rebalance_ &&
      rebalance_leaders(state_, kElectionsPerTickMax) < kElectionsPerTickMax) {
    next_rebalance_ = now + interval;
  }
  if (written_at_last_tick_ != state_.written()) {
    replicate_internal_topics(state_);
    measure_health();
    written_at_last_tick_ = state_.written();
  }
}

void ClusterController::report_growth(const Uuid& topic_id, std::span<const ParentReport> reports,
                                      MonotonicTime now) {
  GrowthControl::Change next = growth_.advance(state_.image(), topic_id, reports, now);
  // The records are fewer than those of the announcement, so they fit into a batch.
  if (!next.records.empty() && state_.write_atomically(std::move(next.records)).ok()) {
    state_.notify(next.is_warning ? Notice::Kind::kWarning : Notice::Kind::kInfo,
                  std::move(next.message));
  }
}

void ClusterController::measure_health() {
  health_ = {};
  for (const auto& [id, registered] : state_.image().brokers()) {
    ++(registered.fenced ? health_.fenced_brokers : health_.active_brokers);
  }
  for (const auto& [name, topic] : state_.image().topics()) {
    for (const PartitionImage& partition : state_.image().partitions(topic.id)) {
      health_.offline_partitions += partition.leader == kNoNode ? 1U : 0U;
      health_.imbalanced_partitions += partition.leader != partition.replicas.front() ? 1U : 0U;
    }
  }
}

}  // namespace weir::log::control
