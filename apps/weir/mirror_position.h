#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/history.h>
#include <weir/runtime/internal/topic_growth.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// Appended to a target's name to form the compacted topic that holds its mirror positions.
inline constexpr const char* kMirrorPositionSuffix = ".mirrored";

// A topic in a particular log.
struct TopicIdentity {
  std::string cluster_id;  // empty if unknown
  std::string name;
  Uuid id;  // zero if unknown

  // Compares the ids if both are known, and otherwise the cluster ids and names.
  bool is_same_topic(const TopicIdentity& other) const;
  friend bool operator==(const TopicIdentity&, const TopicIdentity&) = default;
};

// How far a topic has been copied. The format is described in docs/internals/log.md.
struct MirrorPosition {
  using Partition = internal::ReadPosition;
  // What TombstoneGuard remembers about a partition of the source.
  struct Tombstones {
    Offset known_horizon{0};  // tombstones that were removed below it are accounted for
    Offset first_end{0};      // the end of the partition when the copy began
    // Everything that the partition held at this time has been copied, or the copy began then.
    Timestamp caught_up_at = 0;
  };
  std::vector<Partition> partitions;  // of the source
  Uuid source_id;
  Uuid target_id;
  std::int32_t key_partitions = 0;     // records are spread over this many; 0: numbers are kept
  std::int64_t records = 0;            // copied by all runs
  bool is_clean = true;                // the last run left no transaction unfinished
  bool uses_modulo = false;            // spread by the source partition instead of the key
  std::string key_delimiter;           // if not empty, only the key's part before it is hashed
  std::vector<Tombstones> tombstones;  // one for each of `partitions`
  std::vector<TopicIdentity> origins;  // the source, then the topics that are mirrored into it
  std::optional<internal::HistoryId> history;  // of the source, when the position was last checked
  // If set, it places every key, because one of the topics has grown in order.
  std::optional<internal::KeyHash> key_hash;
  bool grows_with_source = false;  // numbers were kept until `key_hash` was set
  std::int32_t families = 0;  // with `uses_modulo`: the source's count before it grew by a multiple
  std::int32_t grown_from = 0;  // the source's earlier count while an added partition is held
  // Of the target and of the topic of positions, when they were last checked.
  std::optional<internal::HistoryId> target_history;
  std::optional<internal::HistoryId> positions_history;
  std::vector<std::int64_t> target_ends;  // offsets that the target's partitions have reached

  std::string encode() const;
  // `written_at` is the timestamp of the record. Errors: kCorrupt, kUnsupported.
  static Result<MirrorPosition> decode(std::string_view text, Timestamp written_at);
};

// The last committed position under `key`. Waits for open transactions on the topic.
// Errors: kCorrupt, kUnsupported, kTimedOut.
Result<std::optional<MirrorPosition>> load_mirror_position(Backend& target,
                                                           const std::string& topic,
                                                           const std::string& key);

// kDiverged if the source is not the topic that `position` refers to: it was recreated, truncated
// or restored, or belongs to another log. Otherwise kUnknown if that holds for any partition.
Result<internal::Continuity> compare_with_source(const MirrorPosition& position, Backend& source,
                                                 const TopicDescription& topic);

}  // namespace weir::cli
