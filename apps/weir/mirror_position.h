#pragma once

#include <weir/runtime/backend.h>

#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

// Appended to a target's name to form the compacted topic that holds its mirror positions.
inline constexpr const char* kMirrorPositionSuffix = ".mirrored";

// How far a topic has been copied. The format is described in docs/mirror.md.
struct MirrorPosition {
  struct Partition {
    Offset next;
    // The last copied record. It identifies the source where topic ids are unavailable.
    Offset last = kNoOffset;
    std::uint32_t last_checksum = 0;
  };
  std::vector<Partition> partitions;  // of the source
  Uuid source_id;
  Uuid target_id;
  std::int32_t key_partitions = 0;  // keys are hashed over this many; 0: partition numbers are kept
  std::int64_t records = 0;         // copied by all runs
  bool is_clean = true;             // the last run left no transaction unfinished

  std::string encode() const;
};

std::uint32_t record_checksum(const RecordView& record);

// The last committed position under `key`. Waits for open transactions on the topic.
// Errors: kCorrupt, kUnsupported, kTimedOut.
Result<std::optional<MirrorPosition>> load_mirror_position(Backend& target,
                                                           const std::string& topic,
                                                           const std::string& key);

// False if the source is not the topic that `position` refers to: it was recreated or truncated, or
// belongs to another log.
Result<bool> position_matches_source(const MirrorPosition& position, Backend& source,
                                     const TopicDescription& topic);

}  // namespace weir::cli
