#include <weir/runtime/backend.h>

#include <algorithm>

namespace weir {

Result<std::vector<PartitionOffsets>> Admin::list_partition_offsets(
    std::span<const TopicPartition> partitions) {
  std::vector<PartitionOffsets> all;
  all.reserve(partitions.size());
  for (const TopicPartition& partition : partitions) {
    WEIR_TRY_ASSIGN(const PartitionOffsets found, offsets(partition));
    all.push_back(found);
  }
  return all;
}

Result<std::vector<Offset>> Admin::list_high_watermarks(
    std::span<const TopicPartition> partitions) {
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffsets> all, list_partition_offsets(partitions));
  std::vector<Offset> ends(all.size());
  std::ranges::transform(all, ends.begin(), &PartitionOffsets::high_watermark);
  return ends;
}

Status Admin::delete_partition_records(
    std::span<const std::pair<TopicPartition, Offset>> partitions) {
  Status first;
  for (const auto& [partition, before] : partitions) {
    const Status deleted = delete_records(partition, before);
    if (first.ok()) {
      first = deleted;
    }
    if (!deleted.ok() && is_retriable(deleted.error().code())) {
      break;  // during an outage, each further partition would take a whole timeout
    }
  }
  return first;
}

}  // namespace weir
