#pragma once

#include <weir/export/export.h>
#include <weir/runtime/internal/topic_growth.h>

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::exporting {

// Compares an export's position with the log, so that a recreated topic, a diverged history and
// removed records do not go unnoticed. It borrows its arguments.
class PositionCheck {
 public:
  PositionCheck(Backend& log, const ExportDestination& destination, const ExportOptions& options)
      : log_(log), admin_(log.admin()), destination_(destination), options_(options) {}

  // Returns where to continue in each partition that the topic has now. Without a position, that is
  // the earliest offset. Errors: kOffsetOutOfRange, kUnknownTopic.
  Result<ExportPosition> resolve(const std::optional<ExportPosition>& position);
  // Makes the next resolve() read the last exported records again, as a new history id does.
  void distrust() { is_trusted_ = false; }
  Result<bool> has_new_history(const ExportPosition& position);
  // Whether compaction has overtaken the position in a partition of these blocks. The cleaner raises
  // the horizon before it removes anything, so the answer covers the blocks' fetch.
  Result<bool> may_lack_tombstones(const ExportPosition& position,
                                   std::span<const RecordBlock> blocks);
  // For a backend that has no tombstone horizon. Requires: resolve() returned `position`.
  Status warn_of_old_tombstones(const ExportPosition& position);
  // The partitions as the last resolve() saw them.
  const std::vector<TopicPartition>& partitions() const { return partitions_; }
  const std::vector<PartitionOffsets>& offsets() const { return offsets_; }
  // The topic when a resolve() first saw its present partition count.
  const internal::GrownTopic& growth() const { return growth_; }

 private:
  // Empty if the position can belong to this topic.
  std::string difference(const ExportPosition& position, const TopicDescription& topic) const;
  // Empty if the log continues what was exported, or if the user accepts that this is unknown.
  Result<std::string> divergence(const ExportPosition& position,
                                 std::optional<std::int64_t> history);
  Result<Offset> tombstone_horizon(std::size_t index);
  Status check_partition(std::size_t index, ExportPosition& all);
  Status report_loss(const std::string& loss) const;

  Backend& log_;
  Admin& admin_;
  const ExportDestination& destination_;
  const ExportOptions& options_;
  TopicConfig config_;
  internal::GrownTopic growth_;
  std::vector<TopicPartition> partitions_;
  std::vector<PartitionOffsets> offsets_;
  bool is_trusted_ = false;
};

}  // namespace weir::exporting
