#pragma once

#include <weir/runtime/internal/topic_growth.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

/// @file
/// Internal: what the stored keys of a topic tell about its producers (ADR 0046).

/// @cond INTERNAL
namespace weir::internal {

// Which partitioners could have placed some records. After a growth, a key also fits where an
// earlier partition count placed it.
class KeySample {
 public:
  // A sample takes this many records from the end of each of this many partitions.
  static constexpr std::int64_t kRecordsMax = 200;
  static constexpr std::size_t kPartitionsMax = 32;

  KeySample(std::int32_t partitions, TopicGrowth growth)
      : partitions_(partitions), growth_(std::move(growth)) {}
  // Errors: the log's.
  static Result<KeySample> read(Backend& log, const std::string& topic, const GrownTopic& grown);

  void add(const TopicPartition& partition, const RecordView& record);

  bool has_keys() const { return !keys_.empty(); }
  bool fits(KeyHash hash) const { return !misfits_.contains(hash); }
  // Names a record that `hash` would have placed elsewhere. Requires: !fits(hash).
  const std::string& misfit(KeyHash hash) const { return misfits_.at(hash); }
  // The only hash that fits, if the chance of a coincidence is below one in a thousand.
  std::optional<KeyHash> revealed() const;

 private:
  std::int32_t partitions_;
  TopicGrowth growth_;
  std::set<std::size_t> keys_;  // hashes of different keys, up to as many as revealed() needs
  std::map<KeyHash, std::string> misfits_;
};

// Whether a request for more partitions should grow the topic in order if its keys reveal a hash.
// It does not if the user has set weir.key.hash or weir.ordered, or if applications own the topic.
bool may_infer_key_hash(const TopicDescription& topic, std::int32_t partitions);

struct MisplacedCount {
  std::uint64_t records = 0;
  bool is_complete = true;  // false if a parent has further records
};

// Counts the records above the cuts of `step` whose keys it has moved to a child, among the first
// `offsets_max` offsets of each parent. Errors: the log's.
Result<MisplacedCount> count_misplaced(Backend& log, const std::string& topic, KeyHash hash,
                                       const GrowthStep& step, std::int64_t offsets_max);

}  // namespace weir::internal
/// @endcond
