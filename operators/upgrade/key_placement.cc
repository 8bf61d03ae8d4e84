#include "operators/upgrade/key_placement.h"

#include "operators/upgrade/placement_survey.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/murmur2.h>

#include <fmt/core.h>

#include <algorithm>
#include <unordered_map>

namespace weir::internal {
namespace {

constexpr std::int32_t kSampledRecords = 16'384;
constexpr std::int32_t kSampledPerPartitionMin = 64;

}  // namespace

Result<std::string> find_misplaced_key(Backend& log, const UnreadInput& input) {
  const TopicDescription& topic = input.topic;
  WEIR_TRY_ASSIGN(const std::vector<Offset> from,
                  resume_offsets(log.admin(), input.group, topic.name, input.uncommitted));
  std::string found;
  const auto check = [&](PartitionId partition, const RecordView& record) -> Result<bool> {
    const PartitionId home =
        record.key.is_null() ? partition : partition_for_key(record.key.view(), topic.partitions);
    if (home != partition) {
      found = fmt::format(
          "key {} has unread records in partition {} of topic {}, but with {} partitions it "
          "belongs to partition {}",
          json_bytes(record.key), partition.value(), topic.name, topic.partitions, home.value());
    }
    return found.empty();
  };
  WEIR_TRY(scan_topic(log, topic.name, from, check).status());
  return found;
}

Result<std::string> find_split_key(Backend& log, const UnreadInput& input) {
  const TopicDescription& topic = input.topic;
  WEIR_TRY_ASSIGN(const std::vector<Offset> from,
                  resume_offsets(log.admin(), input.group, topic.name, input.uncommitted));
  std::unordered_map<std::string, PartitionId> seen;
  std::string found;
  std::int32_t remaining = 0;
  const auto check = [&](PartitionId partition, const RecordView& record) -> Result<bool> {
    const PartitionId first = has_placement(record.key)
                                  ? seen.emplace(record.key.view(), partition).first->second
                                  : partition;
    if (first != partition) {
      found = fmt::format("key {} has records in partitions {} and {} of topic {}",
                          json_bytes(record.key), first.value(), partition.value(), topic.name);
    }
    --remaining;
    return found.empty() && remaining > 0;
  };
  for (std::size_t p = 0; from.size() > 1 && p < from.size() && found.empty(); ++p) {
    remaining = std::max(kSampledRecords / topic.partitions, kSampledPerPartitionMin);
    const PartitionId partition(static_cast<std::int32_t>(p));
    WEIR_TRY(scan_committed(log, {topic.name, partition}, from[p], check).status());
  }
  return found;
}

}  // namespace weir::internal
