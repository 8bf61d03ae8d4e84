#pragma once

#include "log/storage/partition/partition.h"

#include <span>

namespace weir::log {

// A log as replication needs it. With OpenOptions::replicated, its owner decides the role and the
// high watermark, and waiters are also notified when durable_end() moves. set_leader_epoch() makes
// it the leader: the epoch starts at the log end, and append() accepts batches for that epoch.
//
// Threading: thread-safe. No method waits for I/O that FileSystem::submit() has not completed,
//            except that an append waits at the bound of the write-ahead log.
class ReplicaLog : public Partition {
 public:
  // As set_leader_epoch(), but append() keeps accepting batches for the epochs since that call.
  // Requires: the leader, and no other node has led in between.
  virtual Status extend_leadership(LeaderEpoch epoch) = 0;
  // Ends the leadership. When it returns, no append() is running or can succeed.
  virtual void resign() = 0;
  // Raises the high watermark to min(offset, log end), and notifies the waiters if it moved.
  virtual void advance_high_watermark(Offset offset) = 0;

  // Appends another replica's batches unchanged. `batches` is a sequence of whole batches. Each is
  // verified by its CRC and applied to the producer state without validation. Offsets may skip,
  // because the leader may have compacted them, but the first batch must end after the log end and
  // may start before it only in an empty log. Empty batches are stored in the gaps.
  // Requires: not the leader.
  // Errors: kCorrupt, kOffsetOutOfRange, kNoSpace (a prefix may have been appended); kClosed, kIo.
  virtual Status append_replicated(const SharedSlice& batches) = 0;

  // Whether appends and reads would now wait for a repair, which may read the whole log.
  virtual bool is_installing_repair() const = 0;

  // The newest entry of the leader epoch cache; kNoLeaderEpoch if it is empty.
  virtual LeaderEpoch last_epoch() const = 0;
  struct EpochEnd {
    LeaderEpoch epoch;
    Offset end;
  };
  // Kafka's LeaderEpochFileCache.endOffsetFor: the largest epoch up to `epoch` and its end. For an
  // epoch before the first entry, that is `epoch` and the start of the first entry. nullopt if the
  // cache is empty or `epoch` is after its last entry.
  virtual std::optional<EpochEnd> find_epoch_end(LeaderEpoch epoch) const = 0;
};

}  // namespace weir::log
