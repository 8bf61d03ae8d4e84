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
  enum class Isolation : std::uint8_t {
    kUncommitted,
    kCommitted,
    kSettled,  // committed, and waits for the open transactions of the range
  };
  struct Policy {
    Duration stall_max = std::chrono::seconds(10);
    Duration time_max = std::chrono::minutes(1);
    bool skips_deleted = true;  // otherwise records that retention has deleted are an error
  };

  PartitionScanner(Backend& log, Isolation isolation) : log_(log), isolation_(isolation) {}
  PartitionScanner(Backend& log, Isolation isolation, const Policy& policy)
      : log_(log), isolation_(isolation), policy_(policy) {}

  // Visits the records from `next` up to `end` and advances `next`. Except with kSettled, the log
  // must already make them visible at this isolation level.
  // Errors: the log's; kTimedOut at a limit of the policy. Another call then continues at `next`.
  Status scan(const TopicPartition& partition, Offset& next, Offset end, const Visit& visit);

 private:
  Status read(const TopicPartition& partition, Offset& next, Offset end, const Visit& visit);
  Status skip_deleted(const TopicPartition& partition, const Error& lost, Offset& next, Offset end);
  Status check_idle(const TopicPartition& partition, int idle_polls, Offset& next, Offset end);

  Backend& log_;
  Isolation isolation_;
  Policy policy_;
  std::unique_ptr<RecordSource> source_;
};

}  // namespace weir::internal
/// @endcond
