#pragma once

#include "log/storage/partition/partition.h"

#include <cstdint>
#include <string>

// Makes the truncation of a replicated log atomic (docs/internals/formats/wal.md). The record is written
// under a pending name, the segments are cut, and the record gets its final name. Recovery repeats
// the last two steps.

namespace weir::log {

struct Truncation {
  // Write-ahead log entries of earlier generations are void.
  std::uint32_t generation = 0;
  // Where the log was last restarted, or its start before an attempt to restart it lower. The log
  // start offset is never below it.
  Offset restarted_at = Offset(0);
  // The base offset of the last segment that is kept, and its size. kNoOffset: nothing is kept.
  Offset segment = kNoOffset;
  std::uint64_t segment_bytes = 0;
  Offset end = Offset(0);
};

// Replaces the record of the last truncation, which must have finished. Errors: kNoSpace, kIo.
Status amend_truncation(FileSystem& files, const Partition::OpenOptions& log,
                        const Truncation& last);
// Once this succeeds, or has_pending_truncation(), the truncation takes effect even after a crash.
// Errors: kNoSpace, kIo.
Status begin_truncation(FileSystem& files, const Partition::OpenOptions& log,
                        const Truncation& truncation);
bool has_pending_truncation(FileSystem& files, const Partition::OpenOptions& log);
// Cuts the files. Needs no free space and can be repeated.
Status finish_truncation(FileSystem& files, const Partition::OpenOptions& log,
                         const Truncation& truncation);

// While this file exists, the saved producer state and the transaction indexes of the log may lack
// repaired batches, and opening the log rebuilds them.
std::string rebuild_marker_path(const Partition::OpenOptions& log);
// The same, but other damage remained, so the rebuild has to wait.
std::string partial_repair_marker_path(const Partition::OpenOptions& log);

// The generation of the last truncation, pending or finished; 0 if there was none. Writes nothing.
// Errors: kCorrupt, kIo.
Result<std::uint32_t> read_truncation_generation(FileSystem& files,
                                                 const std::string& truncation_file);

// Before a log is loaded: finishes a pending truncation, and removes from `log` what the last
// truncation made void. Errors: kCorrupt, kIo.
Result<Truncation> recover_truncation(FileSystem& files, Partition::OpenOptions& log);

}  // namespace weir::log
