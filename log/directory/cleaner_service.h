#pragma once

#include "log/directory/checkpointer.h"
#include "log/directory/cleaner.h"

#include <memory>
#include <optional>

namespace weir::log {

// Connects the Cleaner (retention and compaction) to the partitions of a data directory.
//
// Threading: thread-safe after start(). In a read-only process it is never started.
class CleanerService {
 public:
  // `step_mutex` keeps compaction steps and scrub steps apart.
  CleanerService(const DirectoryContext& context, const MetadataCache& cache, LogManager& logs,
                 Checkpointer& checkpointer, Mutex& step_mutex)
      : context_(context),
        cache_(cache),
        logs_(logs),
        checkpointer_(checkpointer),
        step_mutex_(step_mutex) {}

  void start();
  void stop();
  Duration step();
  CleanerProgress progress() const;
  // See LogDirectory::tombstone_horizon.
  std::optional<Offset> tombstone_horizon(const Partition& partition) const;

  // These require start().
  Cleaner& cleaner() { return *cleaner_; }
  Status write_checkpoint() { return checkpointer_.write_cleaner_offsets(*cleaner_); }

 private:
  std::map<PartitionKey, Offset> read_clean_ends() const;
  TombstoneHorizons read_horizons();
  std::vector<CleanupTarget> targets() const;
  // Null if the partition has no folder, cannot be opened or has failed.
  std::shared_ptr<Partition> open(const TopicPartition& name);
  bool has_older_values(const TopicPartition& name);

  const DirectoryContext& context_;
  const MetadataCache& cache_;
  LogManager& logs_;
  Checkpointer& checkpointer_;
  Mutex& step_mutex_;
  std::unique_ptr<Cleaner> cleaner_;
};

}  // namespace weir::log
