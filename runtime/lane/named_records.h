#pragma once

#include "runtime/lane/commit_tracker.h"

#include <weir/runtime/lane_map.h>
#include <weir/runtime/types.h>

#include <cstddef>
#include <string>
#include <string_view>

namespace weir::internal {

// Exactly once, a record that a committed lane map names as finished has its effects in the log: it
// may never run again, so every later map has to name it, too. Maps by offsets do so. One by
// sessions takes a finished record for a waiting one when a session of the same 40-bit hash waits
// below it; where an earlier map by offsets has named that record, another one takes its place.
//
// One partition's, between assignment and release. Threading: confined to the polling thread.
class NamedRecords {
 public:
  // `metadata`: of the committed offset where the partition starts.
  explicit NamedRecords(std::string_view metadata = {});
  // `metadata`: of a commit that `tracker` has not passed yet; its lane map gets at most
  // `map_bytes_max`.
  void keep(const CommitTracker& tracker, std::size_t map_bytes_max, std::string& metadata);

 private:
  bool are_all_in(const LaneMap& map, const CommitTracker& tracker) const;

  Offset by_offsets_ = kNoOffset;  // up to here a map by offsets may have named records
};

}  // namespace weir::internal
