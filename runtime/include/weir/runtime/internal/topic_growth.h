#pragma once

#include <weir/runtime/backend.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

/// @file
/// Internal: the record of how a topic has grown (ADR 0046).

/// @cond INTERNAL
namespace weir::internal {

// A topic that has this setting grows in order, and only by a multiple.
inline constexpr const char* kKeyHashSetting = "weir.key.hash";
// Read-only: TopicGrowth::to_string().
inline constexpr const char* kGrowthSetting = "weir.growth";

enum class KeyHash : std::uint8_t {
  kMurmur2,  // Weir's and the Java producer's default
  kCrc32,    // librdkafka's default
};

std::string_view name_of(KeyHash hash);
std::optional<KeyHash> parse_key_hash(std::string_view name);
PartitionId place_key(KeyHash hash, ByteView key, std::int32_t partitions);
// False for a key that producers with this hash send to any partition.
inline bool is_hashed(KeyHash hash, NullableBytes key) {
  return !key.is_null() && (hash == KeyHash::kMurmur2 || key.size() > 0);
}

enum class GrowthPhase : std::uint8_t {
  kAnnounced,  // the new partitions refuse records, and their parents accept every key
  kSealed,     // the parents refuse keys that belong elsewhere
  kOpen,       // the cuts are known, and the new partitions accept records
};

// One growth by a multiple. The parent of a new partition is its number modulo `from`.
struct GrowthStep {
  std::int32_t from = 0;
  std::int32_t to = 0;
  GrowthPhase phase = GrowthPhase::kAnnounced;
  // By parent, in kOpen: the records that were placed among `from` partitions lie below it.
  std::vector<Offset> cuts = {};

  friend bool operator==(const GrowthStep&, const GrowthStep&) = default;
};

struct TopicGrowth {
  // Oldest first. Only the last one can be in progress. A growth that was not ordered has no step,
  // so a step's `from` can exceed the previous `to`, and the topic can be larger than the last.
  std::vector<GrowthStep> steps;

  bool is_in_progress() const { return !steps.empty() && steps.back().phase != GrowthPhase::kOpen; }
  // For example, "2>4:120/87;4>8:announced". Empty without steps.
  std::string to_string() const;
  // Errors: kCorrupt.
  static Result<TopicGrowth> parse(std::string_view text);

  friend bool operator==(const TopicGrowth&, const TopicGrowth&) = default;
};

// A topic as it is now, with its past.
struct GrownTopic {
  Uuid id;
  std::int32_t partitions = 0;
  std::optional<KeyHash> hash;
  TopicGrowth growth;
  // A growth whose command ended before it recorded the cuts. It counts as one by other tools.
  std::optional<GrowthStep> abandoned = {};
};

// Reads the topic's settings or, on a log that cannot store them, the topic of growth records. On
// a remote log, the steps may be a moment older or newer than the partition count.
// Errors: kUnknownTopic, the log's.
Result<GrownTopic> describe_growth(Backend& log, const std::string& topic);

// The number of families into which a new reader divides the topic: the partition count before the
// oldest known growth that may still have records below a cut. Partition p is in family p % count.
Result<std::int32_t> family_count(Backend& log, const std::string& topic);

}  // namespace weir::internal
/// @endcond
