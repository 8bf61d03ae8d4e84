#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/session_report.h>

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// Decides when a member of a group without state may start a partition that was added to a topic.
// The ancestors may have other owners, so only the group's committed offsets show that they are
// finished up to their cuts.
//
// Threading: confined to one thread. It borrows the log.
class GroupGate {
 public:
  // The partitions from `options.known_partitions` on are the added ones.
  GroupGate(Backend& log, std::string group, const std::string& topic, GrowthGateOptions options)
      : log_(log),
        group_(std::move(group)),
        topic_(topic),
        first_added_(options.known_partitions),
        gate_(log, topic, options) {}

  // Returns those of the `unstarted` added partitions that may start, and holds the others.
  // `partitions` is the topic's count. Errors: the log's.
  Result<std::vector<TopicPartition>> admit(std::span<const TopicPartition> unstarted,
                                            std::int32_t partitions, MonotonicTime now);

  bool holds_partitions() const { return !held_.empty(); }
  // Whether a held partition waits for a commit that would reach `position`.
  bool awaits(PartitionId partition, Offset position) const;
  // Whether the group had finished a record of the partition at the last admit().
  bool has_progress(PartitionId partition) const { return committed(partition) > Offset(0); }
  // The held partitions, except those that wait for their first record.
  std::vector<WaitingPartition> waiting(MonotonicTime now) const;

 private:
  struct Hold {
    std::vector<GrowthCut> cuts;
    std::string cause;
    MonotonicTime since{};
    MonotonicTime next_notice{};
  };

  Offset committed(PartitionId partition) const;
  Status read_commits();
  Result<bool> awaits_redrive(PartitionId child);
  void hold(PartitionId partition, std::vector<GrowthCut> cuts, MonotonicTime now);

  Backend& log_;
  std::string group_;
  std::string topic_;
  std::int32_t first_added_;
  GrowthGate gate_;
  std::map<PartitionId, Offset> committed_;
  std::map<PartitionId, Hold> held_;
};

}  // namespace weir::internal
