#include <weir/runtime/internal/key_sample.h>
#include <weir/runtime/internal/partition_scanner.h>
#include <weir/runtime/internal/topic_roles.h>

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <functional>
#include <string_view>
#include <vector>

namespace weir::internal {
namespace {

constexpr double kCoincidenceOddsMin = 1000;
constexpr std::size_t kRevealingKeysMax = 10;  // reach those odds with two partitions

std::vector<TopicPartition> first_partitions(const std::string& topic, std::int32_t count) {
  std::vector<TopicPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(count));
  for (std::int32_t i = 0; i < count; ++i) {
    partitions.push_back({topic, PartitionId(i)});
  }
  return partitions;
}

}  // namespace

Result<KeySample> KeySample::read(Backend& log, const std::string& topic, const GrownTopic& grown) {
  const std::vector<TopicPartition> partitions = first_partitions(topic, grown.partitions);
  WEIR_TRY_ASSIGN(const auto offsets, log.admin().list_partition_offsets(partitions));
  const std::vector<Offset> cuts =
      grown.growth.steps.empty() ? std::vector<Offset>() : grown.growth.steps.back().cuts;
  PartitionScanner scanner(log, PartitionScanner::Isolation::kUncommitted);
  KeySample sample(grown.partitions, grown.growth);
  std::size_t sampled = 0;
  for (std::size_t i = 0; i < partitions.size() && sampled < kPartitionsMax; ++i) {
    const Offset end = offsets[i].high_watermark;
    Offset next = std::max(
        {offsets[i].log_start, end.plus(-kRecordsMax), i < cuts.size() ? cuts[i] : Offset(0)});
    sampled += next < end ? 1U : 0U;
    WEIR_TRY(scanner.scan(partitions[i], next, end, [&](const RecordView& record) {
      sample.add(partitions[i], record);
      return true;
    }));
  }
  return sample;
}

void KeySample::add(const TopicPartition& partition, const RecordView& record) {
  if (!record.key.is_null() && keys_.size() < kRevealingKeysMax) {
    keys_.insert(std::hash<std::string_view>()(record.key.view()));
  }
  for (const KeyHash hash : {KeyHash::kMurmur2, KeyHash::kCrc32}) {
    const auto is_placed_by = [&](std::int32_t count) {
      return place_key(hash, record.key.view(), count) == partition.partition;
    };
    if (fits(hash) && is_hashed(hash, record.key) && !is_placed_by(partitions_) &&
        std::ranges::none_of(growth_.steps, is_placed_by, &GrowthStep::from)) {
      misfits_[hash] = fmt::format("offset {} of {}", record.offset.value(), partition.to_string());
    }
  }
}

std::optional<KeyHash> KeySample::revealed() const {
  if (misfits_.size() != 1 || std::pow(partitions_, keys_.size()) < kCoincidenceOddsMin) {
    return std::nullopt;
  }
  return fits(KeyHash::kMurmur2) ? KeyHash::kMurmur2 : KeyHash::kCrc32;
}

bool may_infer_key_hash(const TopicDescription& topic, std::int32_t partitions) {
  const TopicRole role = role_by_name(topic.name);
  return partitions % topic.partitions == 0 && !topic.config.contains(kKeyHashSetting) &&
         !topic.config.contains("weir.ordered") && !follows_tasks(role) &&
         role != TopicRole::kDeadLetters;
}

Result<MisplacedCount> count_misplaced(Backend& log, const std::string& topic, KeyHash hash,
                                       const GrowthStep& step, std::int64_t offsets_max) {
  const std::vector<TopicPartition> parents = first_partitions(topic, step.from);
  WEIR_TRY_ASSIGN(const auto offsets, log.admin().list_partition_offsets(parents));
  PartitionScanner scanner(log, PartitionScanner::Isolation::kUncommitted);
  MisplacedCount count;
  for (std::size_t i = 0; i < step.cuts.size(); ++i) {
    Offset next = std::max(step.cuts[i], offsets[i].log_start);
    const Offset end = std::min(offsets[i].high_watermark, next.plus(offsets_max));
    count.is_complete = count.is_complete && end == offsets[i].high_watermark;
    WEIR_TRY(scanner.scan(parents[i], next, end, [&](const RecordView& record) {
      if (is_hashed(hash, record.key) &&
          place_key(hash, record.key.view(), step.to) != parents[i].partition) {
        ++count.records;
      }
      return true;
    }));
  }
  return count;
}

}  // namespace weir::internal
