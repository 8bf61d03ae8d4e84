#pragma once

#include "log/storage/partition/log_editor.h"

#include <memory>
#include <vector>

// Finds the unreadable offsets of a replicated log, and writes a segment that has them again.
// The cleaner and the scrubber must not take a step during these calls.

namespace weir::log {

// The offsets [from, to). They may begin below the log start offset.
struct UnreadableRange {
  Offset from;
  Offset to;
  std::shared_ptr<Segment> segment;  // with the damaged bytes; null if no file has the offsets
};

// False if find_unreadable() would read no file and find nothing, and no repair is unfinished.
// Needs no pause.
bool may_have_unreadable(const LocalPartition& log);

// In ascending order. Inspects the segments in which reads have failed since the last call.
std::vector<UnreadableRange> find_unreadable(FileSystem& files, LocalPartition& log);

// Writes the ".cleaned" files in which `batches` replace the offsets [from, to), a prefix of an
// unreadable range. Lost offsets get a new segment, and a damaged segment is rewritten.
// Errors: kNotFound (not damaged), kCorrupt (the batches do not fit), kNoSpace, kIo.
Result<LogEditor::Repaired> write_repaired_segment(FileSystem& files, LocalPartition& log,
                                                   Offset from, Offset to,
                                                   const ReplicatedBatches& batches);

}  // namespace weir::log
