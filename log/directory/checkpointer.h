#pragma once

#include "log/directory/cleaner.h"
#include "log/directory/log_manager.h"
#include "log/storage/wal/unserved_batches.h"

#include <map>
#include <span>
#include <string>
#include <vector>

namespace weir::log {

// Writes the checkpoint files of a data directory: recovery points, high watermarks, log start
// offsets, cleaner offsets and producer state. A file whose content is unchanged is not rewritten.
//
// Threading: thread-safe. The lock is held across I/O and is taken before the LogManager's.
class Checkpointer {
 public:
  Checkpointer(const DirectoryContext& context, LogManager& logs)
      : context_(context), logs_(logs), unserved_(context.files, context.layout.unserved) {}

  // Flushes the partitions that the write-ahead log covers, then writes offsets and producer state.
  Status checkpoint();
  Status write_recovery_points() WEIR_EXCLUDES(mutex_);
  // Recovery points, high watermarks and log start offsets.
  Status write_offset_files() WEIR_EXCLUDES(mutex_);
  Status write_producers() WEIR_EXCLUDES(mutex_);
  // Before a truncation to `end`: rewrites those files that may have a higher offset for the log.
  Status write_lowered(const Partition& partition, Offset end) WEIR_EXCLUDES(mutex_);
  Status write_cleaner_offsets(const Cleaner& cleaner) WEIR_EXCLUDES(mutex_);
  // All files of a clean shutdown, with the marker last. Requires: the partitions are closed.
  Status write_shutdown_files(std::int64_t broker_epoch);
  // Advances the log start offset durably, then removes the segments below it.
  Status delete_records(Partition& partition, Offset before);
  // The same for the local log alone: tiered records stay readable.
  Status delete_local(Partition& partition, Offset before);
  // The same for partitions whose local starts were advanced. Each file is written once.
  Status save_log_starts(std::span<Partition* const> partitions);

  // Adds the batches that earlier starts saved with save_unserved().
  Status load_unserved(WalContents& contents) WEIR_EXCLUDES(mutex_);
  // Saves the write-ahead log's batches of partitions that failed to open. Call it before the first
  // checkpoint, which discards them. `unclaimed` holds the batches of deleted topics.
  Status save_unserved(const std::vector<RecoveredPartition>& recovered,
                       const WalContents& unclaimed) WEIR_EXCLUDES(mutex_);

 private:
  // `select(partition)` for open partitions, and the value in `at_start` for the others.
  OffsetCheckpoint collect_offsets(const OffsetCheckpoint& at_start,
                                   Offset (*select)(const Partition&)) const;
  Status write_offsets(const std::string& path, const OffsetCheckpoint& at_start,
                       Offset (*select)(const Partition&)) WEIR_REQUIRES(mutex_);
  Status write_if_changed(const std::string& path, OffsetCheckpoint offsets) WEIR_REQUIRES(mutex_);
  Status write_log_starts() WEIR_REQUIRES(mutex_);
  // Makes the saved producer state independent of the batches below the log start offsets.
  Status save_producers(std::span<Partition* const> partitions);

  const DirectoryContext& context_;
  LogManager& logs_;

  Mutex mutex_;
  UnservedBatches unserved_ WEIR_GUARDED_BY(mutex_);
  // What this process last wrote.
  std::map<std::string, OffsetCheckpoint> written_offsets_ WEIR_GUARDED_BY(mutex_);
  ProducersOfPartitions written_producers_ WEIR_GUARDED_BY(mutex_);
  // Whether the file has that content: unset before the first write, false after a failed one.
  std::optional<bool> knows_producers_file_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::log
