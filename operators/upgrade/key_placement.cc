#include "operators/upgrade/key_placement.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/murmur2.h>

#include <fmt/core.h>

#include <map>
#include <unordered_set>

namespace weir::internal {
namespace {

// Growth moves a key with a probability of at least 1/2. If the first 32 keys of a partition are
// all in place, it has no records from before a growth.
constexpr std::size_t kPlacedKeysEnough = 32;
constexpr std::size_t kMisplacedKeysMax = 100'000;

using MisplacedKeys = std::map<std::string, PartitionId, std::less<>>;

bool was_home_before_growth(ByteView key, PartitionId partition, std::int32_t partitions) {
  for (std::int32_t fewer = partition.value() + 1; fewer < partitions; ++fewer) {
    if (partition_for_key(key, fewer) == partition) {
      return true;
    }
  }
  return false;
}

// Empty also if a key is where growth cannot explain it: the producer has its own partitioner.
Result<MisplacedKeys> keys_from_before_growth(Backend& log, const TopicDescription& topic,
                                              const std::vector<Offset>& from) {
  MisplacedKeys misplaced;
  std::unordered_set<std::int32_t> placed;  // hashes
  bool is_explained = true;
  const auto collect = [&](PartitionId partition, const RecordView& record) -> Result<bool> {
    if (record.key.is_null()) {
      return true;
    }
    const ByteView key = record.key.view();
    if (partition_for_key(key, topic.partitions) != partition) {
      is_explained = was_home_before_growth(key, partition, topic.partitions);
      misplaced.emplace(key, partition);
    } else if (misplaced.empty()) {
      placed.insert(murmur2(key));
    }
    return is_explained && placed.size() < kPlacedKeysEnough &&
           misplaced.size() < kMisplacedKeysMax;
  };
  // The last partition did not exist before any growth.
  for (std::size_t p = 0; p + 1 < from.size() && is_explained; ++p) {
    placed.clear();
    WEIR_TRY(scan_committed(log, {topic.name, PartitionId(static_cast<std::int32_t>(p))}, from[p],
                            collect)
                 .status());
  }
  return is_explained ? std::move(misplaced) : MisplacedKeys();
}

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
  WEIR_TRY_ASSIGN(const MisplacedKeys misplaced, keys_from_before_growth(log, topic, from));
  std::string found;
  const auto check = [&](PartitionId partition, const RecordView& record) -> Result<bool> {
    const auto earlier = record.key.is_null() ? misplaced.end() : misplaced.find(record.key.view());
    if (earlier != misplaced.end() &&
        partition_for_key(earlier->first, topic.partitions) == partition) {
      found = fmt::format("key {} has records in partitions {} and {} of topic {}",
                          json_bytes(record.key), earlier->second.value(), partition.value(),
                          topic.name);
    }
    return found.empty();
  };
  if (!misplaced.empty()) {
    WEIR_TRY(scan_topic(log, topic.name, from, check).status());
  }
  return found;
}

}  // namespace weir::internal
