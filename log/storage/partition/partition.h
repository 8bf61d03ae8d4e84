#pragma once

#include "log/storage/partition/partition_view.h"
#include "log/storage/wal/durability.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/file_system.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::log {

struct CleanedSegment;   // log/storage/partition/segment_swap.h
class DiskReserve;       // log/storage/partition/disk_reserve.h
class ReaderGate;        // log/storage/partition/reader_gate.h
class SegmentResources;  // log/storage/segment/segment_resources.h

// What a start found in one partition folder, for the line that reports it.
struct RecoveryReport {
  bool scanned = false;  // false after a clean close
  std::uint64_t scanned_bytes = 0;
  std::uint64_t truncated_bytes = 0;  // cut behind the last whole batch
  Offset truncated_from = kNoOffset;  // first offset that is gone; kNoOffset when nothing was cut
  std::uint32_t segments_removed = 0;
  std::uint32_t indexes_rebuilt = 0;
  std::uint64_t replayed_bytes = 0;  // written again from the write-ahead log
  std::string reason;  // why the tail was cut ("crc mismatch at position 8192 of ...log")
  // Damage to bytes that were durable, one text each with file, position and offsets. They are
  // kept, reading them answers kCorrupt, and what stands behind them is served.
  std::vector<std::string> damaged;
  // Durable offsets [lost_from, lost_to) that no file has any more, at the end of the log: appends
  // continue after them, and reading them returns kCorrupt. kNoOffset: none.
  Offset lost_from = kNoOffset;
  Offset lost_to = kNoOffset;
};

// The ordered log of one partition: segments, indexes, epochs, high watermark. Unless it is
// replicated (see ReplicaLog), it is always the leader.
//
// Threading: thread-safe. Appends of one partition are serialised; reads run beside them.
// Bounds:    keeps the last appended batches in memory, at most `tail_cache_bytes`, so that a
// reader at
//            the tail gets the very buffer that was appended.
class Partition : public PartitionView,
                  public DurableLog,
                  public std::enable_shared_from_this<Partition> {
 public:
  struct Environment {
    FileSystem& files;
    const Clock& clock;
    Durability* durability = nullptr;  // null: read only
    std::size_t tail_cache_bytes = 4U << 20U;
    std::shared_ptr<SegmentResources> resources = nullptr;  // null: no bounds beyond this partition
    DiskReserve* reserve = nullptr;
    ProducerState::Limits producers = {};
    // Appends pass it as readers, so a writer sees all partitions at one instant. May be null.
    ReaderGate* append_gate = nullptr;
  };

  // Opens or makes the log. An unclean start scans from the recovery point, cuts the tail behind
  // the last whole batch, removes the segments behind it and rebuilds indexes; what is left and is
  // not in the write-ahead log is synced before anyone may read it (high watermark = log end).
  // Errors: kIo, kUnsupported (magic 0
  // and 1), kCorrupt (the folder holds what is no segment).
  static Result<std::shared_ptr<Partition>> open(const Environment& environment,
                                                 OpenOptions options);
  ~Partition() override = default;

  // The producers as of a moment when everything below that offset was flushed; nullopt: none.
  virtual std::optional<ProducersAt> flushed_producers() const = 0;

  virtual const RecoveryReport& recovery() const = 0;
  // nullopt for a follower, and for a log that is read-only, closed or has failed.
  virtual std::optional<LeaderEpoch> leading_epoch() const = 0;
  // Raises the leader epoch; the next batch starts it. Writes leader-epoch-checkpoint.
  virtual Status set_leader_epoch(LeaderEpoch epoch) = 0;
  // In force from the next append on. When weir.durability changes, what was appended under the
  // old one is synced first: a waiting acknowledgement is still what it promised, and below the
  // high watermark of an fsync log all is on disk. Errors: kIo (the sync failed: the log refuses
  // further appends), kClosed, kReadOnly; the old settings stay then.
  virtual Status set_settings(const PartitionSettings& settings) = 0;
  // Read-only partitions: what the holder published; also finds segments that were rolled since.
  // Without a last stable offset it is found from the log.
  virtual Status refresh(Offset log_start, Offset high_watermark,
                         std::optional<Offset> last_stable = std::nullopt) = 0;
  // DeleteRecords in two steps, so that the caller makes the new start durable in between: moves
  // the log start up to `before` (a start that is higher already stays), then removes the segments
  // that lie wholly below it. Readers that hold them keep their data. Errors: kOffsetOutOfRange
  // when `before` is negative or above the high watermark; kReadOnly, kIo.
  virtual Status advance_log_start(Offset before) = 0;
  virtual Status remove_old_segments() = 0;
  // The next batch starts a new segment; nothing happens when the active one is empty. Retention
  // does so before it gives up all of the active one. Errors: kReadOnly, kClosed, kIo, kNoSpace.
  virtual Status roll_active() = 0;
  // Puts one segment in the place of `old`, neighbours that are sealed: what compaction left of
  // them. Readers that hold them keep their data. Either all of them are in force after a crash or
  // the new one is. Errors: kNotFound when they are not this log's segments any more (retention
  // took one away), kReadOnly, kClosed, kNoSpace, kIo: nothing was changed, or, when the disk
  // failed on the way, the log refuses further appends and the next start finishes it.
  virtual Status replace_segments(const std::vector<std::shared_ptr<Segment>>& old,
                                  const CleanedSegment& cleaned) = 0;
  // Syncs all that was appended, so that flushed_producers() knows of it. Errors: kNoSpace; kIo
  // (the log refuses further appends).
  virtual Status flush() = 0;
  // Starts the sync of batches that were appended with AppendOptions::defers_sync. Hold no lock.
  virtual void start_deferred_sync() = 0;
  // Offset below which everything is synced.
  virtual Offset recovery_point() const = 0;
  // Gives back descriptors and memory when nothing was appended since the last call.
  virtual void release_idle() = 0;
  // Ranges that are known to be damaged: a read in one answers kCorrupt and says where reading can
  // go on; everything else is served.
  virtual std::vector<SegmentDamage> damage() const = 0;
  // Syncs everything, cuts preallocation, writes indexes. No appends afterwards. Idempotent.
  // kByDisk: nothing is synced: the caller syncs the disk afterwards, and then calls
  // on_flushed(offsets().log_end).
  virtual Status close(FlushMode mode) = 0;
  Status close() { return close(FlushMode::kByFile); }
  // Closes without a sync; for deletion. Open readers keep their data.
  virtual void abandon() = 0;
};

}  // namespace weir::log
