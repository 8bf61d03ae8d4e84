#pragma once

#include <weir/runtime/types.h>

#include <algorithm>

namespace weir::log {

// How far one replica has compacted its log.
struct CompactionState {
  Offset horizon;    // tombstones and transaction markers below it may be missing
  Offset clean_end;  // of its own compaction

  // The tombstones and abort markers below this offset have removed their records. A replica that
  // has inherited its horizon has copied a log in which they had.
  Offset applied_end() const { return std::max(horizon, clean_end); }
};

// Whether the offsets [from, to) of `source` can replace those of `own` without leaving a deleted
// or aborted record in the log and losing the tombstone or marker that removes it.
inline bool can_splice(const CompactionState& own, const CompactionState& source, Offset from,
                       Offset to) {
  const bool misses_deletions =
      source.horizon > from && own.applied_end() < std::min(source.horizon, to);
  const bool revives_records = own.horizon > from && source.applied_end() < own.horizon;
  return !misses_deletions && !revives_records;
}

}  // namespace weir::log
