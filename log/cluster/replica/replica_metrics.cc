#include "log/cluster/replica/replica_metrics.h"

#include <algorithm>
#include <string>

namespace weir::log {

void ReplicaMetrics::count(Replica& replica) {
  ++partitions_;
  if (const LeaderState* const leader = replica.leader()) {
    const PartitionImage& state = replica.state();
    ++leaders_;
    // Without a controller, the ISR keeps the members that are down.
    const std::size_t in_sync = replica.view()->reachable_isr_size();
    under_replicated_ += in_sync + state.adding.size() < state.replicas.size() ? 1U : 0U;
    under_min_isr_ += in_sync < leader->min_isr() ? 1U : 0U;
    at_min_isr_ += in_sync == leader->min_isr() ? 1U : 0U;
    if (const std::uint64_t bytes = replica.view()->bytes_in(); bytes > 0) {
      led_bytes_in_.emplace_back(replica.name(), bytes);
    }
  } else if (const FollowerState* const follower = replica.follower()) {
    const Offset end = replica.log().offsets().log_end;
    const auto lag =
        static_cast<std::uint64_t>(std::max(follower->leader_log_end, end).value() - end.value());
    lag_max_ = std::max(lag_max_, lag);
    if (lag > 0 || follower->bytes_in > 0) {
      followed_.push_back({replica.name(), lag, follower->bytes_in});
    }
  } else {
    ++offline_;
  }
}

void ReplicaMetrics::collect(std::vector<MetricSample>& samples) const {
  std::string labels;
  const auto gauge = [&](const char* name, std::uint64_t value, std::string_view help) {
    samples.push_back({name, labels, static_cast<double>(value), MetricKind::kGauge, help});
  };
  const auto counter = [&](const char* name, std::uint64_t value, std::string_view help) {
    samples.push_back({name, labels, static_cast<double>(value), MetricKind::kCounter, help});
  };
  // Prometheus reserves the suffix _count, which these gauges had first.
  const auto renamed = [&](const char* name, const char* earlier_name, std::uint64_t value,
                           std::string_view help) {
    gauge(name, value, help);
    gauge(earlier_name, value, help);
  };
  renamed("weir_replica_partitions", "weir_replica_partition_count", partitions_,
          "Replicas on this node (PartitionCount).");
  renamed("weir_replica_leaders", "weir_replica_leader_count", leaders_,
          "Partitions that this node leads (LeaderCount).");
  renamed("weir_replica_offline_replicas", "weir_replica_offline_replica_count", offline_,
          "Replicas on this node that neither lead nor follow (OfflineReplicaCount).");
  gauge("weir_replica_under_replicated_partitions", under_replicated_,
        "Led partitions with fewer in-sync replicas than replicas (UnderReplicatedPartitions).");
  renamed("weir_replica_under_min_isr_partitions", "weir_replica_under_min_isr_partition_count",
          under_min_isr_,
          "Led partitions with an ISR below min.insync.replicas (UnderMinIsrPartitionCount).");
  renamed("weir_replica_at_min_isr_partitions", "weir_replica_at_min_isr_partition_count",
          at_min_isr_,
          "Led partitions with an ISR of exactly min.insync.replicas (AtMinIsrPartitionCount).");
  gauge("weir_replica_fetcher_max_lag", lag_max_,
        "The largest lag of a follower on this node, in offsets (MaxLag).");
  gauge("weir_replica_disk_full", is_disk_full_ ? 1U : 0U, "1 while this node's disk is full.");
  counter("weir_replica_recopies_total", totals_.recopies,
          "Replicas that were copied again because they had missed tombstones or markers.");
  counter("weir_replica_isr_shrinks_total", totals_.isr_shrinks,
          "Changes that removed replicas from the ISR of a led partition (IsrShrinksPerSec).");
  counter("weir_replica_isr_expands_total", totals_.isr_expands,
          "Changes that added replicas to the ISR of a led partition (IsrExpandsPerSec).");
  counter("weir_replica_replication_bytes_in_total", totals_.bytes_in,
          "Bytes copied from leaders (ReplicationBytesInPerSec).");
  counter("weir_replica_replication_bytes_out_total", totals_.bytes_out,
          "Bytes sent to followers (ReplicationBytesOutPerSec).");
  counter("weir_replica_repaired_ranges_total", totals_.repaired_ranges,
          "Damaged ranges, or pieces of them, that were restored from another replica.");
  for (const auto& [name, bytes] : led_bytes_in_) {
    labels = metric_labels(
        {{"topic", name.topic}, {"partition", std::to_string(name.partition.value())}});
    counter("weir_replica_leader_bytes_in_total", bytes,
            "Bytes that this leader has appended in the current leader epoch (BytesInPerSec).");
  }
  for (const Followed& followed : followed_) {
    labels = metric_labels({{"topic", followed.name.topic},
                            {"partition", std::to_string(followed.name.partition.value())}});
    if (followed.lag > 0) {
      gauge("weir_replica_fetcher_lag", followed.lag,
            "Offsets by which this follower is behind its leader (ConsumerLag).");
    }
    if (followed.bytes_in > 0) {
      counter("weir_replica_fetcher_bytes_in_total", followed.bytes_in,
              "Bytes that this follower has copied in the current leader epoch.");
    }
  }
}

}  // namespace weir::log
