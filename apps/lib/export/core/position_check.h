#pragma once

#include <weir/export/export.h>

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::exporting {

// Compares an export's position with the log, so that neither a recreated topic nor removed
// records go unnoticed. It borrows its arguments.
class PositionCheck {
 public:
  PositionCheck(Admin& admin, const ExportDestination& destination, const ExportOptions& options)
      : admin_(admin), destination_(destination), options_(options) {}

  // Returns where to continue in each partition that the topic has now. Without a position, that is
  // the earliest offset. Errors: kOffsetOutOfRange, kUnknownTopic.
  Result<ExportPosition> resolve(const std::optional<ExportPosition>& position);
  // Whether compaction has overtaken the position in a partition of these blocks. The cleaner raises
  // the horizon before it removes anything, so the answer covers the blocks' fetch.
  Result<bool> may_lack_tombstones(const ExportPosition& position,
                                   std::span<const RecordBlock> blocks);
  // For a backend that has no tombstone horizon. Requires: resolve() returned `position`.
  Status warn_of_old_tombstones(const ExportPosition& position);
  // The partitions as the last resolve() saw them.
  const std::vector<TopicPartition>& partitions() const { return partitions_; }
  const std::vector<PartitionOffsets>& offsets() const { return offsets_; }

 private:
  // Empty if the position can belong to this topic.
  std::string difference(const ExportPosition& position, const TopicDescription& topic) const;
  Result<Offset> tombstone_horizon(std::size_t index);
  Status check_partition(std::size_t index, ExportPosition::Partition& position);
  Status report_loss(const std::string& loss) const;

  Admin& admin_;
  const ExportDestination& destination_;
  const ExportOptions& options_;
  TopicConfig config_;
  std::vector<TopicPartition> partitions_;
  std::vector<PartitionOffsets> offsets_;
};

}  // namespace weir::exporting
