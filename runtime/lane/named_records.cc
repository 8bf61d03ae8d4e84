#include "runtime/lane/named_records.h"

#include "runtime/lane/lane_map_window.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/finished_records.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

namespace {

LaneMap by_offsets(const LaneMap& sessions, const CommitTracker& tracker) {
  LaneMap map{.base = sessions.base, .last = sessions.last, .attempts = sessions.attempts};
  tracker.for_each_unfinished([&](std::uint64_t, Offset offset, std::uint64_t) {
    if (offset > map.last) {
      return false;
    }
    if (!kWideLaneMap.lists(map.unfinished.size(), map.base, offset)) {
      map.last = offset.plus(-1);
      return false;
    }
    map.unfinished.push_back(offset);
    return true;
  });
  return map;
}

}  // namespace

NamedRecords::NamedRecords(std::string_view metadata) {
  const Result<CommitMetadata> committed = decode_commit_metadata(metadata);
  if (committed.ok() && !committed->lane_map.empty()) {
    const Result<LaneMap> map = decode_lane_map(committed->lane_map);
    if (map.ok() && map->form == LaneMap::Form::kOffsets) {
      by_offsets_ = map->last;
    }
  }
}

// What was finished stays so, and what waits is a session's later records: a map that has them all
// once will have them for good.
bool NamedRecords::are_all_in(const LaneMap& map, const CommitTracker& tracker) const {
  const FinishedRecords named(map);
  for (std::uint64_t seq = tracker.base(); seq < tracker.next(); ++seq) {
    const Offset offset = tracker.offset_of(seq);
    if (offset > by_offsets_) {
      break;
    }
    if (tracker.is_done(seq) && !named.contains(offset, tracker.session_of(seq))) {
      return false;
    }
  }
  return true;
}

void NamedRecords::keep(const CommitTracker& tracker, std::size_t map_bytes_max,
                        std::string& metadata) {
  Result<CommitMetadata> commit = decode_commit_metadata(metadata);
  if (!commit.ok() || commit->lane_map.empty()) {
    return;
  }
  const Result<LaneMap> map = decode_lane_map(commit->lane_map);
  if (!map.ok()) {
    return;
  }
  if (map->form == LaneMap::Form::kOffsets) {
    by_offsets_ = std::max(by_offsets_, map->last);
    return;
  }
  if (by_offsets_ < map->base || are_all_in(*map, tracker)) {
    by_offsets_ = kNoOffset;
    return;
  }
  const LaneMap instead = by_offsets(*map, tracker);
  commit->lane_map = encode_lane_map({&instead, 1}, map_bytes_max);
  metadata = encode_commit_metadata(*commit);
  by_offsets_ = instead.last;
}

}  // namespace weir::internal
