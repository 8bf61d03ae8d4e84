#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/commit_metadata.h>

#include <string>

namespace weir::internal {

// Where transactions keep lane maps (docs/internals/formats/session_state.md): the last
// record of a partition belongs to the committed offset of the same partition of `topic`, whose
// metadata has its checksum. Without it the offset would say too little: what is finished above it
// would be done twice.
std::string lane_map_topic_of(const std::string& group, const std::string& topic);

// The name of that checksum in CommitMetadata::processors.
inline constexpr const char* kLaneMapChecksumEntry = "session-lane-map";
inline constexpr ByteView kLaneMapKey = "map";
// More than any lane map that the dispatcher makes, so that none is ever cut short, and less than
// the default max.message.bytes.
inline constexpr std::size_t kLaneMapBytesMax = 960U << 10U;

// Takes the lane map out of `metadata` and leaves its checksum. Empty: there was none.
std::string take_lane_map(CommitMetadata& metadata);
// For a commit that moves the offset up without writing the topic: put_lane_map_back() then moves the
// map. False: `metadata` has no checksum.
bool refer_to_earlier_lane_map(CommitMetadata& metadata);
// Puts the lane map that belongs to `committed` back into its metadata, if it has one; waits for
// transactions that are open there. Errors: kCorrupt (it is not there, or another one is).
Status put_lane_map_back(Backend& log, const std::string& group, const TopicPartition& partition,
                         CommittedOffset& committed);
// The log begins at `start`, above `committed`: what the lane map says from there on stays true.
CommittedOffset move_up(const CommittedOffset& committed, CommittedOffset start);
// A power cut took away what `committed` was above `end`: what its lane map says from there on was
// about other records.
void cut_lane_map(CommittedOffset& committed, Offset end);

}  // namespace weir::internal
