#pragma once

#include <weir/runtime/backend.h>

#include <functional>
#include <memory>

/// @file
/// Internal: reads a range of one partition.

/// @cond INTERNAL
namespace weir::internal {

// Reads ranges of partitions through one source, which it creates when it first needs it.
//
// Threading: confined to one thread. It borrows the log.
class PartitionScanner {
 public:
  // Returns false to end the scan after this record.
  using Visit = std::function<bool(const RecordView&)>;
  enum class Isolation : std::uint8_t { kUncommitted, kCommitted };

  PartitionScanner(Backend& log, Isolation isolation) : log_(log), isolation_(isolation) {}

  // Visits the records from `next` up to `end`, which the log must already make visible at this
  // isolation level, and advances `next`. Records that retention has deleted are skipped.
  // Errors: the log's; kTimedOut after ten seconds without progress or a minute in all. Another
  //         call then continues at `next`.
  Status scan(const TopicPartition& partition, Offset& next, Offset end, const Visit& visit);

 private:
  Status read(const TopicPartition& partition, Offset& next, Offset end, const Visit& visit);

  Backend& log_;
  Isolation isolation_;
  std::unique_ptr<RecordSource> source_;
};

}  // namespace weir::internal
/// @endcond
