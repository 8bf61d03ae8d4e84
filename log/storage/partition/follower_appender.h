#pragma once

#include "log/storage/partition/local_partition.h"
#include "log/storage/partition/replicated_batches.h"

#include <span>

namespace weir::log {

// One call of ReplicaLog::append_replicated().
class FollowerAppender {
 public:
  explicit FollowerAppender(LocalPartition& log) : log_(log) {}

  Status append(const SharedSlice& bytes) WEIR_EXCLUDES(log_.append_mutex_);

 private:
  Status append_locked(ReplicatedBatches received) WEIR_REQUIRES(log_.append_mutex_);
  // The received batches, with empty ones in their gaps.
  Result<ReplicatedBatches> continue_log(ReplicatedBatches received)
      WEIR_REQUIRES(log_.append_mutex_);
  Status make_room_before_start(const BatchHeader& first) WEIR_REQUIRES(log_.append_mutex_);
  Status write(std::span<const FetchedBatch> batches) WEIR_REQUIRES(log_.append_mutex_);
  // Hands batches that are in the active segment to readers and to the write-ahead log.
  void publish(std::span<const FetchedBatch> batches) WEIR_REQUIRES(log_.append_mutex_);

  LocalPartition& log_;
  PartitionSettings settings_;
  Offset end_;                          // of the log, before the call
  LeaderEpoch epoch_ = kNoLeaderEpoch;  // of the last batch, before the call
};

}  // namespace weir::log
