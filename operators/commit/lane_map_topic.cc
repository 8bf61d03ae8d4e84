#include "operators/commit/lane_map_topic.h"

#include "operators/commit/log_scan.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/lane_map.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

namespace {

// Added to the checksum of a map that was written for a lower offset.
constexpr std::int64_t kEarlierMap = std::int64_t{1} << 32;
// The last map is a few records from the end, but for aborted transactions.
constexpr std::int64_t kLookBack = 64;
constexpr std::int64_t kLookBackGrowth = 32;

// Version 0.7 inverted the checksum of a large map.
bool has_checksum(const std::string& map, std::int64_t stored) {
  const std::uint32_t checksum = crc32c(map);
  return stored % kEarlierMap == checksum || stored % kEarlierMap == ~checksum;
}

Result<std::optional<std::string>> last_map(Backend& log, const TopicPartition& maps) {
  WEIR_TRY_ASSIGN(const PartitionOffsets at, log.admin().offsets(maps));
  if (at.last_stable < at.high_watermark) {
    return Error(Errc::kUnstableOffset,
                 fmt::format("cannot read the lane map in {} yet", maps.to_string()));
  }
  std::optional<std::string> found;
  for (std::int64_t back = kLookBack; !found.has_value(); back *= kLookBackGrowth) {
    const Offset from = std::max(at.log_start, at.high_watermark.plus(-back));
    WEIR_TRY(read_range(log, maps, from, at.high_watermark, [&](const RecordView& record) {
      found = record.value.view_or_empty();
      return Status();
    }));
    if (from == at.log_start) {
      break;
    }
  }
  return found;
}

}  // namespace

std::string lane_map_topic_of(const std::string& group, const std::string& topic) {
  return fmt::format("{}-{}-session-lane-map", group, topic);
}

std::string take_lane_map(CommitMetadata& metadata) {
  std::string map = std::exchange(metadata.lane_map, {});
  if (!map.empty()) {
    metadata.processors[kLaneMapChecksumEntry] = crc32c(map);
  }
  return map;
}

bool refer_to_earlier_lane_map(CommitMetadata& metadata) {
  const auto checksum = metadata.processors.find(kLaneMapChecksumEntry);
  if (checksum == metadata.processors.end()) {
    return false;
  }
  checksum->second = checksum->second % kEarlierMap + kEarlierMap;
  return true;
}

Status put_lane_map_back(Backend& log, const std::string& group, const TopicPartition& partition,
                         CommittedOffset& committed) {
  Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (!metadata.ok()) {
    return {};  // of another program: there is no map
  }
  const auto checksum = metadata->processors.extract(kLaneMapChecksumEntry);
  if (checksum.empty()) {
    return {};
  }
  const TopicPartition maps{lane_map_topic_of(group, partition.topic), partition.partition};
  WEIR_TRY_ASSIGN(std::optional<std::string> map, last_map(log, maps));
  if (!map.has_value() || !has_checksum(*map, checksum.mapped())) {
    return Error(
        Errc::kCorrupt,
        fmt::format("the lane map of {} at offset {} is not in {}: records above the offset that "
                    "are finished would be handled twice. To accept that, reset the offset "
                    "(weir group)",
                    partition.to_string(), committed.offset.value(), maps.to_string()));
  }
  metadata->lane_map = *std::move(map);
  committed.metadata = encode_commit_metadata(*metadata);
  if (checksum.mapped() >= kEarlierMap) {
    committed = move_up(committed, committed);
  }
  return {};
}

CommittedOffset move_up(const CommittedOffset& committed, CommittedOffset start) {
  Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (!metadata.ok()) {
    return start;
  }
  Result<LaneMap> map = decode_lane_map(std::exchange(metadata->lane_map, {}));
  if (map.ok() && map->last >= start.offset) {
    map->base = start.offset;
    std::erase_if(map->unfinished, [&](Offset offset) { return offset < start.offset; });
    std::erase_if(map->attempts, [&](const auto& entry) { return entry.offset < start.offset; });
    for (LaneMap::Head& head : map->heads) {
      head.first_unfinished = std::max(head.first_unfinished, start.offset);
    }
    metadata->lane_map = encode_lane_map({&*map, 1}, kLaneMapBytesMax);
  }
  start.metadata = encode_commit_metadata(*metadata);
  return start;
}

void cut_lane_map(CommittedOffset& committed, Offset end) {
  Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (!metadata.ok()) {
    return;
  }
  Result<LaneMap> map = decode_lane_map(metadata->lane_map);
  if (!map.ok()) {
    return;
  }
  cut_at_log_end(*map, end);
  metadata->lane_map = encode_lane_map({&*map, 1}, kLaneMapBytesMax);
  committed.metadata = encode_commit_metadata(*metadata);
}

}  // namespace weir::internal
