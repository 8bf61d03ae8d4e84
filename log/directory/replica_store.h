#pragma once

#include "log/directory/cleaner_service.h"
#include "log/storage/partition/reader_gate.h"
#include "log/storage/partition/replica_log.h"

#include <functional>
#include <memory>
#include <vector>

namespace weir::log {

// The changes to a replicated log, including the metadata log, that also concern the directory's
// checkpoint files and background work.
//
// Threading: thread-safe; calls for one log must not overlap. Calls block on the disk, but never
//            wait for I/O that FileSystem::submit() has not completed.
class ReplicaStore {
 public:
  ReplicaStore(const DirectoryContext& context, const MetadataCache& cache, LogManager& logs,
               Checkpointer& checkpointer, CleanerService& cleaning, Mutex& step_mutex);

  // Errors: kUnknownTopic (the image no longer has this topic id, or this node is not a replica),
  // kClosed, or the partition's recovery error.
  Result<std::shared_ptr<ReplicaLog>> open(const TopicPartition& name, const Uuid& topic_id);

  // Removes the batches that end after `end`, and the leader epochs that start at or after it, also
  // if `end` is not below the log end. Below the log start, this is restart_at(end). The high
  // watermark and the durable end follow. After a crash, either the removed batches are all still
  // there and nothing appended since is, or none of them is. Requires: not the leader.
  // Errors: kNoSpace (try again), kClosed, kIo.
  Status truncate_to(ReplicaLog& log, Offset end);
  // What precedes the start of a restarted log.
  struct History {
    std::optional<RemoteOffsets> remote = {};
    std::string producers = {};  // a producer snapshot; empty: none
  };
  // Empties the log. Its start, end and high watermark become `start`. Otherwise as truncate_to().
  Status restart_at(ReplicaLog& log, Offset start, History history);
  Status restart_at(ReplicaLog& log, Offset start) { return restart_at(log, start, History()); }
  // Durably raises the log start offset, at most to the high watermark, and deletes old segments.
  Status advance_log_start(ReplicaLog& log, Offset start);
  // The same for the local log alone. Call follow_remote() first.
  Status advance_local_start(ReplicaLog& log, Offset start);
  // Completes Partition::advance_log_start() for many logs at once, and skips closed ones. It may
  // overlap a truncation.
  Status save_log_starts(const std::vector<std::shared_ptr<ReplicaLog>>& logs);

  // These four do no I/O, and may overlap other calls.
  std::shared_ptr<RemoteExtent> remote_extent(const ReplicaLog& log) {
    return logs_.remote_offsets().extent(log);
  }
  // Adopts what another replica knows about the tiered records, before its local start is adopted.
  void follow_remote(const ReplicaLog& log, const std::optional<RemoteOffsets>& peer,
                     Offset peer_local_start);
  std::shared_ptr<DeletionGuard> deletion_guard(const ReplicaLog& log);
  CompactionState compaction_state(const ReplicaLog& log) const;
  // Call it before appending batches from a log that lacks deletions below `horizon`. It may overlap
  // other calls. Errors: kNoSpace, kIo.
  Status inherit_horizon(const ReplicaLog& log, Offset horizon);

  struct Range {
    Offset from;
    Offset to;
  };
  // False if damaged_ranges() is empty. It does no I/O, and may overlap other calls.
  static bool may_be_damaged(const ReplicaLog& log);
  // Hold it during a step of the cleaner or the scrubber. The next three calls keep these out with
  // it, and not with their locks, so that they do not delay changes to other logs.
  ReaderGate::Reading admit_background_step() { return ReaderGate::Reading(&background_gate_); }
  // The offsets of `log` that cannot be read: damaged bytes and lost files. In ascending order.
  std::vector<Range> damaged_ranges(ReplicaLog& log) const;
  // Verifies the segment that holds `offset` now, so that damaged_ranges() lists what is wrong in
  // it. A failed read has the same effect. Errors: kClosed, kIo.
  Status inspect(ReplicaLog& log, Offset offset);
  // Replaces the damage in a prefix [from, to) of such a range with another replica's batches.
  // Each slice is a sequence of whole batches; compacted offsets may be missing. Atomic.
  // Requires: can_splice() with the state of their `source`.
  // Errors: kCorrupt (the batches are invalid), kNotFound (not damaged any more), kNoSpace, kIo.
  Status repair(ReplicaLog& log, Range range, const std::vector<SharedSlice>& batches,
                const CompactionState& source = {});
  // Rebuilds the producers and the transaction indexes after a repair whose remaining damage has
  // since been truncated or deleted. Requires: damaged_ranges() is empty. Errors: kNoSpace, kIo.
  Status finish_repairs(ReplicaLog& log);
  // Removes these logs from the scrub checkpoint. Requires: they are closed.
  Status forget_damage(const std::vector<PartitionKey>& logs);

 private:
  // Runs `change` between two steps of the cleaner and the scrubber.
  Status while_paused(const ReplicaLog& log, const std::function<Status()>& change);
  // Before a truncation to `end`, which keeps the stored batches below `kept_end`.
  Status forget_tail(const ReplicaLog& log, Offset end, Offset kept_end);
  // Replaces the log's entries in the scrub checkpoint.
  Status save_damage(const ReplicaLog& log, std::vector<SegmentDamage> damage);
  // Saves the rebuilt producer state and removes the rebuild marker.
  Status finish_rebuild(Partition& log);
  // Before `range` is replaced with the batches of `source`.
  Status adopt_compaction(const ReplicaLog& log, Range range, const CompactionState& source);
  Status write_repair_marker(const std::string& path) const;
  Status replace_range(ReplicaLog& log, Range range, const std::vector<FetchedBatch>& batches);

  const DirectoryContext& context_;
  const MetadataCache& cache_;
  LogManager& logs_;
  Checkpointer& checkpointer_;
  CleanerService& cleaning_;
  Mutex& step_mutex_;
  mutable ReaderGate background_gate_;  // before the locks of the cleaner and the scrubber
};

}  // namespace weir::log
