#pragma once

#include "log/directory/log_manager.h"
#include "log/directory/scrubber.h"

#include <memory>
#include <vector>

namespace weir::log {

// Connects the Scrubber to the partitions of a data directory, and reports their known damage.
//
// Threading: thread-safe after start(). In a read-only process it is never started.
class ScrubService {
 public:
  // `step_mutex` keeps scrub steps and compaction steps apart.
  ScrubService(const DirectoryContext& context, const MetadataCache& cache, LogManager& logs,
               Mutex& step_mutex)
      : context_(context), cache_(cache), logs_(logs), step_mutex_(step_mutex) {}

  void start();
  void stop();
  Duration step();
  ScrubProgress progress() const;
  std::vector<QuarantinedRange> quarantined_ranges() const;

 private:
  std::vector<TopicPartition> all_partitions() const;
  // Null if the partition has no folder or cannot be opened.
  std::shared_ptr<Partition> open(const TopicPartition& name);
  // For a partition that is not open, this is the damage that the previous process recorded.
  DamageByPartition damage_by_partition() const;

  const DirectoryContext& context_;
  const MetadataCache& cache_;
  LogManager& logs_;
  Mutex& step_mutex_;
  std::unique_ptr<Scrubber> scrubber_;
};

}  // namespace weir::log
