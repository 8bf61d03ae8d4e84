#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/file_system.h>

#include <string>
#include <vector>

/// @file
/// Removes the bytes of deleted records from a data directory that is not in use.

namespace weir::log {

/// A place that may still hold deleted data.
struct ErasureRemnant {
  std::string path;  ///< The file or directory.
  std::string what;  ///< What it holds, and how to remove that.
};

/// The result of erase_deleted_records().
struct ErasureResult {
  std::vector<ErasureRemnant> remnants;            ///< What could not be erased yet.
  std::vector<TopicDescription> compacted_topics;  ///< The topics whose policy is compaction.
};

/// Removes the records below each log start offset from the segments, compacts the compacted topics
/// including their active segments, and overwrites the write-ahead log with zeros. Tombstones stay
/// for `delete.retention.ms`. Store checkpoints are not changed. It also accepts the directory of a
/// stopped cluster node. An interrupted call loses no other record, and can be repeated.
///
/// Errors: those of seal_log(), `kCorrupt` (a damaged segment), `kNoSpace` (no room for the copy of
/// a segment).
///
/// Threading: any thread may call it. It blocks. The directory must not be open for writing.
Result<ErasureResult> erase_deleted_records(const std::string& path, FileSystem* files = nullptr);

}  // namespace weir::log
