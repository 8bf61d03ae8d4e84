#pragma once

#include "operators/task/input_fractions.h"

#include <weir/operators/error_policies.h>
#include <weir/runtime/record.h>
#include <weir/runtime/types.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace weir::internal {

// The FIFOs of a task, one per input partition, and the choice of the next record: the head with
// the smallest exact time over all FIFOs that have one. Nothing
// is next while an empty FIFO is awaited.
//
// Records are taken as runs: as many of one partition as would be chosen one after the other.
// Pure: no clock, no I/O. Threading: confined to the task.
// Bounds: the caller pauses a partition whose buffered() is over its limit.
class PartitionGroup {
 public:
  // Records of one partition, in order; valid until take().
  struct Run {
    std::size_t partition = 0;
    std::span<const RecordView> records;
  };

  // Returns the partition's index. `partition_time`: as committed, kNoTimestamp at first.
  // Borrows `fractions`, which is null if the times are whole milliseconds.
  std::size_t add_partition(Timestamp partition_time,
                            InvalidTimestamp policy = InvalidTimestamp::kFail,
                            const InputFractions* fractions = nullptr);
  // On equal timestamps, this partition precedes those that are not preferred, and the
  // preferred ones with a higher rank.
  void prefer(std::size_t partition, std::size_t rank);
  // On equal timestamps, this new partition comes right after `sibling`.
  void follow(std::size_t partition, std::size_t sibling);
  std::size_t size() const { return fifos_.size(); }

  // Where reading starts.
  void set_position(std::size_t partition, Offset offset, LeaderEpoch epoch);
  // Takes a block with ok status. Returns how many records were left out for their timestamps;
  // their places are passed over.
  std::size_t add(std::size_t partition, RecordBlock block);
  // Takes records that are not in the topic, and leave position() as it is. Requires: the FIFO is
  // empty, and their timestamps are valid.
  void pass(std::size_t partition, const RecordViews& records);
  std::size_t passed(std::size_t partition) const { return fifos_[partition].passed; }
  // Forgets those that are left.
  void take_back(std::size_t partition);
  // The topic was deleted: nothing of it is waiting any more and its time starts again.
  void reset(std::size_t partition);

  // While the partition's FIFO is empty, records are on their way that may come first.
  void set_awaited(std::size_t partition, bool awaited) { fifos_[partition].awaited = awaited; }
  // `is_blocked`: only an open transaction hides the records on their way. The records of a
  // partition below `cleared_end` are older than such a transaction, and do not wait for it.
  void set_transactions(std::size_t partition, bool is_blocked, Offset cleared_end) {
    fifos_[partition].is_blocked = is_blocked;
    fifos_[partition].cleared_end = cleared_end;
  }
  // The partition takes no part in the merge while its head waits for a record of `blocker`.
  void set_blocker(std::size_t partition, std::optional<std::size_t> blocker) {
    fifos_[partition].blocker = blocker;
  }
  std::optional<std::size_t> blocker(std::size_t partition) const {
    return fifos_[partition].blocker;
  }
  // Nothing is next, because the order of the heads is not known yet.
  void set_stalled(bool is_stalled) { is_stalled_ = is_stalled; }
  bool is_stalled() const { return is_stalled_; }

  // At most `records_max` (more than 0); nullopt unless is_ready(). Errors: kInvalidTimestamp, the
  // head has a negative timestamp.
  Result<std::optional<Run>> next(std::size_t records_max) const;
  // The next records of one partition, for a caller that merges them itself. Requires: buffered().
  std::span<const RecordView> front(std::size_t partition) const {
    return std::span(fifos_[partition].blocks.front().records).subspan(fifos_[partition].head);
  }
  // Of the next `count` records below offset `end`, the last one with the highest timestamp; null if
  // there is none.
  const RecordView* latest(std::size_t partition, std::size_t count, Offset end) const;
  // The position once all buffered records are processed.
  Offset end(std::size_t partition) const { return fifos_[partition].position; }
  // The fraction of a millisecond of such a record.
  std::int32_t nanos_of(std::size_t partition, const RecordView& record) const {
    return fifos_[partition].time_of(record).nanos;
  }
  // Its place among a file's rows with the same time; 0 unless a loader has numbered it.
  std::uint32_t row_number_of(std::size_t partition, const RecordView& record) const {
    return fifos_[partition].row_numbers.empty() ? 0 : fifos_[partition].row_number_of(record);
  }
  // Gives `time` to the tombstones at time 0 with which front() begins.
  void time_first_tombstones(std::size_t partition, Timestamp time);
  static Error negative_timestamp(const RecordView& record);
  // The first `count` records of the last run were processed.
  void take(std::size_t partition, std::size_t count);

  std::size_t buffered(std::size_t partition) const { return fifos_[partition].buffered; }
  bool empty() const;
  // Something waits, and not for an empty FIFO.
  bool is_ready() const;
  bool is_waiting_for(std::size_t partition) const {
    return fifos_[partition].awaited && fifos_[partition].blocks.empty();
  }
  // A FIFO is empty: what comes of it later may be late.
  bool lacks_input() const;
  // What to commit: the head's offset, or the position behind everything that was read (F 2.17).
  Offset position(std::size_t partition) const;
  // The same, but it is below position() while inserted records wait.
  Offset next_offset(std::size_t partition) const;
  // Lets an empty FIFO take records from offset `first` on without moving its position() back.
  void begin_insertion(std::size_t partition, Offset first);
  // That of the head's block, or of the last one read.
  LeaderEpoch leader_epoch(std::size_t partition) const;
  // Highest timestamp of a record that became head.
  Timestamp partition_time(std::size_t partition) const { return fifos_[partition].time; }
  // Highest timestamp of a record taken, over all partitions; at first that of the commits.
  Timestamp stream_time() const { return stream_time_; }
  void raise_stream_time(Timestamp time) { stream_time_ = std::max(stream_time_, time); }
  // A record of the partition was processed that did not pass through its FIFO.
  void raise_times(std::size_t partition, Timestamp time) {
    fifos_[partition].time = std::max(fifos_[partition].time, time);
    raise_stream_time(time);
  }

 private:
  struct Fifo {
    std::deque<RecordBlock> blocks;  // none is used up
    std::size_t head = 0;            // index in the first block
    std::size_t buffered = 0;
    std::size_t passed = 0;       // the rest of the first block, if that came through pass()
    std::size_t rank = SIZE_MAX;  // unless it is preferred
    bool awaited = false;
    bool is_blocked = false;
    Offset cleared_end = kNoOffset;
    std::optional<std::size_t> blocker;
    Timestamp time = kNoTimestamp;
    Offset position = kNoOffset;  // behind the last block
    Offset inserted_at = kNoOffset;
    LeaderEpoch epoch = kNoLeaderEpoch;
    InvalidTimestamp policy = InvalidTimestamp::kFail;
    Timestamp newest = kNoTimestamp;  // highest of all that was read
    const InputFractions* fractions = nullptr;
    std::deque<std::pair<Offset, std::uint32_t>> row_numbers;  // of the buffered records

    std::uint32_t row_number_of(const RecordView& record) const;
    ExactTime time_of(const RecordView& record) const {
      return {record.timestamp, fractions == nullptr ? 0 : fractions->nanos_of(record)};
    }
  };
  static void mend_timestamps(Fifo& fifo, RecordViews& records);
  static const RecordView& head_of(const Fifo& fifo) {
    return fifo.blocks.front().records[fifo.head];
  }
  static std::size_t run_length(const Fifo& fifo, std::span<const RecordView> records,
                                ExactTime other, bool other_wins_ties);
  static void raise_time(Fifo& fifo);
  static std::span<const RecordView> takeable(const Fifo* fifo, bool only_cleared);

  std::vector<Fifo> fifos_;
  std::vector<std::size_t> tie_order_;
  bool is_stalled_ = false;
  Timestamp stream_time_ = kNoTimestamp;
};

}  // namespace weir::internal
