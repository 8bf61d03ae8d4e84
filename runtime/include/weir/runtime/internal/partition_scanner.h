#pragma once

#include <weir/runtime/backend.h>

#include <chrono>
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
  // Returns false to end the scan after this record. An error ends it before this record.
  using Visit = std::function<Result<bool>(const RecordView&)>;
  enum class Isolation : std::uint8_t { kUncommitted, kCommitted };

  // Skips records that retention has deleted, and gives up after ten seconds without progress or a
  // minute in all. The log must already make the end of a range visible at this isolation level.
  PartitionScanner(Backend& log, Isolation isolation) : log_(log), isolation_(isolation) {}

  // For a caller that needs every committed record. It fails at deleted records, waits for open
  // transactions, and gives up only after `stall_max` without progress. The default is longer than
  // an abandoned transaction blocks readers by default.
  static PartitionScanner strict(Backend& log, Duration stall_max = std::chrono::seconds(90));

  // Visits the records from `next` up to `end`, and advances `next`.
  // Errors: the log's and the visitor's; kTimedOut if it gives up. Another call then continues at
  //         `next`.
  Status scan(const TopicPartition& partition, Offset& next, Offset end, const Visit& visit);

 private:
  Status read(const TopicPartition& partition, Offset& next, Offset end, const Visit& visit);
  Status skip_deleted(const TopicPartition& partition, Offset& next, Offset end,
                      const Error& failure);

  Backend& log_;
  Isolation isolation_;
  bool is_strict_ = false;
  Duration stall_max_ = std::chrono::seconds(10);
  std::unique_ptr<RecordSource> source_;
};

}  // namespace weir::internal
/// @endcond
