#include "apps/weir/mirror_position.h"

#include "apps/cli/topic_reader.h"

#include <weir/runtime/crc32c.h>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

namespace weir::cli {
namespace {

constexpr int kPositionVersion = 1;

Result<MirrorPosition> position_from_json(const nlohmann::json& json) {
  if (json.at("version") != kPositionVersion) {
    return Error(Errc::kUnsupported, "a newer version wrote this mirror position; upgrade Weir");
  }
  MirrorPosition position;
  WEIR_TRY_ASSIGN(position.source_id, Uuid::parse(json.at("sourceId").get<std::string>()));
  WEIR_TRY_ASSIGN(position.target_id, Uuid::parse(json.at("targetId").get<std::string>()));
  json.at("keyPartitions").get_to(position.key_partitions);
  json.at("records").get_to(position.records);
  json.at("clean").get_to(position.is_clean);
  for (const nlohmann::json& entry : json.at("partitions")) {
    position.partitions.push_back({Offset(entry.at(0).get<std::int64_t>()),
                                   Offset(entry.at(1).get<std::int64_t>()),
                                   entry.at(2).get<std::uint32_t>()});
  }
  return position;
}

// Compaction may have removed the last copied record, but nothing can have taken its place.
Result<bool> last_record_matches(RecordSource& reader, const MirrorPosition::Partition& saved) {
  WEIR_TRY(reader.seek(0, saved.last));
  while (reader.position(0) <= saved.last) {
    WEIR_TRY_ASSIGN(const auto blocks, poll_before(reader, 0, saved.next));
    for (const RecordBlock& block : blocks) {
      WEIR_TRY(block.status);
      if (!block.records.empty()) {
        const RecordView& first = block.records.front();
        return first.offset == saved.last ? record_checksum(first) == saved.last_checksum
                                          : first.offset >= saved.next;
      }
    }
  }
  return true;
}

}  // namespace

std::string MirrorPosition::encode() const {
  std::string entries;
  for (const Partition& partition : partitions) {
    entries += fmt::format("{}[{},{},{}]", entries.empty() ? "" : ",", partition.next.value(),
                           partition.last.value(), partition.last_checksum);
  }
  return fmt::format(R"({{"version":{},"sourceId":"{}","targetId":"{}","keyPartitions":{},)"
                     R"("records":{},"clean":{},"partitions":[{}]}})",
                     kPositionVersion, source_id.to_string(), target_id.to_string(), key_partitions,
                     records, is_clean, entries);
}

std::uint32_t record_checksum(const RecordView& record) {
  const std::uint32_t crc = crc32c(std::to_string(record.timestamp));
  return crc32c_extend(crc32c_extend(crc, record.key.view_or_empty()),
                       record.value.view_or_empty());
}

Result<std::optional<MirrorPosition>> load_mirror_position(Backend& target,
                                                           const std::string& topic,
                                                           const std::string& key) {
  WEIR_TRY_ASSIGN(const auto reader, TopicReader::open(target, topic));
  std::string text;
  const auto keep_latest = [&](const RecordView& record) {
    if (record.key.view_or_empty() == key) {
      text = record.value.view_or_empty();
    }
    return Status();
  };
  WEIR_TRY(reader->update_to_end(keep_latest, &PartitionOffsets::high_watermark));
  if (text.empty()) {
    return std::optional<MirrorPosition>();
  }
  try {
    WEIR_TRY_ASSIGN(MirrorPosition position, position_from_json(nlohmann::json::parse(text)));
    return std::optional(std::move(position));
  } catch (const nlohmann::json::exception& error) {
    return Error(Errc::kCorrupt, fmt::format("record {} of topic {} is not a mirror position ({}); "
                                             "to start over, delete that topic and the copy",
                                             key, topic, error.what()));
  }
}

Result<bool> position_matches_source(const MirrorPosition& position, Backend& source,
                                     const TopicDescription& topic) {
  if ((!topic.id.is_zero() && !position.source_id.is_zero() && topic.id != position.source_id) ||
      std::ssize(position.partitions) > topic.partitions) {
    return false;
  }
  WEIR_TRY_ASSIGN(const auto reader,
                  source.make_source({.partition_bytes_max = 64U << 10U, .read_committed = true}));
  std::int32_t number = 0;
  for (const MirrorPosition::Partition& saved : position.partitions) {
    const TopicPartition partition{topic.name, PartitionId(number++)};
    WEIR_TRY_ASSIGN(const PartitionOffsets at, source.admin().offsets(partition));
    bool matches = saved.next <= at.high_watermark;
    if (matches && saved.last >= at.log_start) {
      WEIR_TRY(reader->assign({partition}));
      WEIR_TRY_ASSIGN(matches, last_record_matches(*reader, saved));
    }
    if (!matches) {
      return false;
    }
  }
  return true;
}

}  // namespace weir::cli
