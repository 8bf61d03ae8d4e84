#include "operators/upgrade/key_placement.h"

#include "operators/commit/redrive_topic.h"
#include "operators/upgrade/placement_survey.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <unordered_map>

namespace weir::internal {
namespace {

constexpr std::int32_t kSampledRecords = 16'384;
constexpr std::int32_t kSampledPerPartitionMin = 64;

std::int32_t families_of(const UnreadInput& input) {
  return input.families > 0 ? input.families : input.topic.partitions;
}

}  // namespace

Result<std::string> find_misplaced_key(Backend& log, const UnreadInput& input) {
  const TopicDescription& topic = input.topic;
  WEIR_TRY_ASSIGN(const std::vector<Offset> from,
                  resume_offsets(log.admin(), input.group, topic.name, input.uncommitted));
  const std::int32_t families = families_of(input);
  std::string found;
  std::string scanned = topic.name;
  const auto check = [&](PartitionId partition, const RecordView& record) -> Result<bool> {
    if (!is_hashed(input.hash, record.key)) {
      return true;
    }
    const PartitionId home = place_key(input.hash, record.key.view(), topic.partitions);
    if (home.value() % families != partition.value() % families) {
      found = fmt::format(
          "key {} has unread records in partition {} of topic {}, but with {} partitions it "
          "belongs to partition {}",
          json_bytes(record.key), partition.value(), scanned, topic.partitions, home.value());
    }
    return found.empty();
  };
  WEIR_TRY(scan_topic(log, topic.name, from, check).status());
  if (!found.empty() || input.group.empty()) {
    return found;
  }
  WEIR_TRY_ASSIGN(const auto redriven, unread_redrives(log.admin(), input.group, topic.name));
  if (!redriven.empty()) {
    scanned = redrive_topic_of(input.group, topic.name);
    WEIR_TRY_ASSIGN(const std::vector<Offset> unread,
                    resume_offsets(log.admin(), input.group, scanned, UncommittedStart::kEarliest));
    WEIR_TRY(scan_topic(log, scanned, unread, check).status());
  }
  return found;
}

// The upper half of the partitions has only records that were placed among the current count.
Result<std::vector<KeyHash>> find_key_hashes(Backend& log, const std::vector<std::string>& topics) {
  std::vector<KeyHash> hashes{KeyHash::kMurmur2, KeyHash::kCrc32};
  for (const std::string& name : topics) {
    WEIR_TRY_ASSIGN(const GrownTopic topic, describe_growth(log, name));
    if (topic.hash.has_value()) {
      std::erase_if(hashes, [&](KeyHash hash) { return hash != topic.hash; });
      continue;
    }
    const auto check = [&](PartitionId partition, const RecordView& record) -> Result<bool> {
      std::erase_if(hashes, [&](KeyHash hash) {
        return has_placement(record.key) &&
               place_key(hash, record.key.view(), topic.partitions) != partition;
      });
      return !hashes.empty();
    };
    for (std::int32_t p = (topic.partitions + 1) / 2; p < topic.partitions; ++p) {
      const TopicPartition partition{name, PartitionId(p)};
      WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets(partition));
      const Offset from(offsets.last_stable.value() - kSampledPerPartitionMin);
      WEIR_TRY(scan_committed(log, partition, from, check).status());
    }
  }
  return hashes;
}

Result<std::int32_t> find_families_of_records(Backend& log, const TopicDescription& topic,
                                              std::int32_t least, std::int32_t most) {
  if (least == most || most % least != 0) {
    return most;
  }
  WEIR_TRY_ASSIGN(const std::vector<KeyHash> hashes, find_key_hashes(log, {topic.name}));
  for (std::int32_t families = most; families > least && !hashes.empty(); families -= least) {
    if (most % families == 0) {
      WEIR_TRY_ASSIGN(
          const std::string found,
          find_misplaced_key(
              log, {.topic = topic, .group = "", .families = families, .hash = hashes.front()}));
      if (found.empty()) {
        return families;
      }
    }
  }
  return least;
}

Result<std::string> find_split_key(Backend& log, const UnreadInput& input) {
  const TopicDescription& topic = input.topic;
  WEIR_TRY_ASSIGN(const std::vector<Offset> from,
                  resume_offsets(log.admin(), input.group, topic.name, input.uncommitted));
  const std::int32_t families = families_of(input);
  std::unordered_map<std::string, PartitionId> seen;
  std::string found;
  std::int32_t remaining = 0;
  const auto check = [&](PartitionId partition, const RecordView& record) -> Result<bool> {
    const PartitionId first = has_placement(record.key)
                                  ? seen.emplace(record.key.view(), partition).first->second
                                  : partition;
    if (first.value() % families != partition.value() % families) {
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
