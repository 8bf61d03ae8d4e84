#pragma once

#include "operators/upgrade/key_directory.h"
#include "operators/upgrade/placement_scope.h"

#include <weir/runtime/backend.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace weir::internal {

// How keys are spread over partitions. A scope only ever changes to a later value.
enum class Placement : std::uint8_t {
  kMurmur2,  // the default of Weir and of the Java client
  kCrc32,    // the default of librdkafka
  kCustom,   // any other way that keeps each key in one partition
  kSplit,    // a key may be in several partitions
};

// False for null and empty keys, which librdkafka's default partitioner spreads at random.
inline bool has_placement(NullableBytes key) {
  return !key.view_or_empty().empty();
}

// Whether a hash partitioner puts the key into `family`. False for the other placements.
bool is_placed_by(Placement placement, ByteView key, PartitionId family, std::int32_t families);

// Finds out from the log in which families of partitions the keys of a scope are.
//
// Threading: confined to one thread. Borrows the log and the scope.
class PlacementSurvey {
 public:
  PlacementSurvey(Backend& log, const PlacementScope& scope, std::int32_t families)
      : log_(log), scope_(scope), families_(families) {}

  // Adds the keys that have state, from the last `offsets_max` offsets of each changelog.
  Status read_state(std::int64_t offsets_max);
  // The same, and the keys that may get state in a commit that is under way: those of the first
  // `offsets_max` uncommitted offsets of each input that `admitted` lets pass.
  Status read_state_and_input(std::int64_t offsets_max, Placement admitted);
  // A key that is about to be processed. It affects only placement().
  void consider(ByteView key, PartitionId family);

  // The first placement from `least` on that explains all keys; at most kCustom.
  Placement placement(Placement least) const;
  // "key K has state in partitions ..." for the first such key; empty if there is none.
  const std::string& split() const { return split_; }
  std::size_t state_keys() const { return state_keys_; }
  // Whether every key with state was added.
  bool is_complete() const { return is_complete_; }
  // The offsets from which the changelogs may have further keys.
  const std::map<TopicPartition, Offset>& changelog_ends() const { return changelog_ends_; }
  KeyDirectory take_keys() { return std::move(keys_); }

 private:
  Status read_changelog(const PlacementScope::Changelog& changelog, PartitionId partition,
                        std::int64_t offsets_max);

  Backend& log_;
  const PlacementScope& scope_;
  std::int32_t families_;
  KeyDirectory keys_;
  std::map<TopicPartition, Offset> changelog_ends_;
  std::string split_;
  std::size_t state_keys_ = 0;
  bool is_complete_ = true;
  bool fits_murmur2_ = true;
  bool fits_crc32_ = true;
};

// The record key or session that a changelog record holds state of; null if there is none.
NullableBytes key_with_state(const PlacementScope::Changelog& changelog, const RecordView& record);

}  // namespace weir::internal
