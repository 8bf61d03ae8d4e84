#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/finished_records.h>
#include <weir/runtime/memory_budget.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace weir::internal {

// An output or a dead-letter record. `topic` is a handle of SessionTopics.
struct OutputRecord {
  std::uint32_t topic = 0;
  PartitionId partition;
  std::optional<std::string> key;
  std::optional<std::string> value;
  Timestamp timestamp = kNoTimestamp;
  Headers headers;
  // Set if the partition is chosen when the record is sent: by its key, or else by this hash.
  std::optional<std::uint64_t> session_hash = {};

  // Borrows.
  RecordRef ref() const;
  std::size_t bytes() const;
};

struct StateWrite {
  std::string key;
  std::optional<std::string> value;  // none: deletes
  Timestamp timestamp = kNoTimestamp;
  bool is_latest = false;  // of its key in PendingEffects, whose mutex guards this

  // In the changelog. Borrows.
  RecordRef ref() const;
  std::size_t bytes() const;
};

// What became of a finished record.
struct RecordEffects {
  std::uint64_t lane_hash = 0;  // lane_hash() of its session
  std::vector<OutputRecord> outputs;
  std::vector<StateWrite> state;
  std::uint64_t sequence = 0;     // the order of PendingEffects::add()
  Offset step_of = kNoOffset;     // PendingEffects::add_step()
  Offset batch_last = kNoOffset;  // the last record, if the attempt took several

  std::size_t bytes() const;
};

// The records whose effects a transaction has: those below the offset that it commits, and above it
// those that its lane map names as finished.
struct CommitReach {
  Offset end;
  std::optional<FinishedRecords> ahead;

  bool contains(Offset offset, const RecordEffects& effects) const {
    return contains(offset, effects.lane_hash);
  }
  bool contains(Offset offset, std::uint64_t session) const {
    return offset < end || (ahead.has_value() && ahead->contains(offset, session));
  }
};

// Effects of a partition's finished records until a transaction commits them.
//
// Threading: thread-safe: workers add and read, the polling thread takes.
// Bounds:    none of its own; the engine throttles the partition according to is_full().
class PendingEffects {
 public:
  struct Record {
    Offset offset;  // negative for a step, and ascending in the order in which steps were added
    RecordEffects effects;
  };
  // In the order in which they were added. Workers finish records in any order, so a container that
  // sorts them by offset would cost more than a fast handler.
  struct Records : std::deque<Record> {
    // Not copyable, because read() and the result of last_writes() point into the effects.
    Records() = default;
    Records(Records&&) = default;
    Records& operator=(Records&&) = default;
  };

  // Replaces earlier effects of the record. Returns false and adds nothing after add_skipped().
  bool add(Offset offset, RecordEffects effects);
  // Adds the dead-letter record of a gap timeout. False: the handler has finished first.
  bool add_skipped(Offset offset, RecordEffects effects);
  // As add(), for a record that is not finished yet: one step of releasing a quarantined session.
  // A commit takes the step without the record, once it is sealed and no earlier effects of its
  // session are left.
  bool add_step(Offset offset, RecordEffects effects);
  // Call with the sequence() from before a flush of the outputs, when that has succeeded.
  void seal(std::uint64_t sequence);
  std::uint64_t sequence() const;
  // Copies the latest uncommitted value and timestamp of `entry.key`. False if there is none.
  bool read(StateWrite& entry) const;

  // Whether `reach` has only a part of some batch.
  bool splits_batch(const CommitReach& reach) const;
  // The result stays visible to read() and must be passed to put_back() or settle().
  Records take(CommitReach reach);
  // Their transaction was aborted.
  void put_back(Records records);
  // Their transaction is committed and applied to the store.
  void settle(Records records);

  std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }
  // Whether it has reached `bytes_max`, or is large while the budget's share is used up.
  bool is_full(std::size_t bytes_max) const;
  // Of the latest write of each key.
  std::size_t state_bytes() const { return state_bytes_.load(std::memory_order_relaxed); }

 private:
  // The offsets of records_, as a bit for each.
  class Offsets {
   public:
    // False if it is there already.
    bool insert(Offset offset);
    bool contains(Offset offset) const;
    void clear() { words_.clear(); }

   private:
    std::unordered_map<std::int64_t, std::uint64_t> words_;
  };

  void insert(Offset offset, RecordEffects effects) WEIR_REQUIRES(mutex_);
  void keep(Record record) WEIR_REQUIRES(mutex_);
  void forget(RecordEffects& effects) WEIR_REQUIRES(mutex_);
  void set_bytes(std::size_t bytes) WEIR_REQUIRES(mutex_);
  // For each of records_, whether a transaction with this reach takes it.
  std::vector<bool> reached_by(const CommitReach& reach) const WEIR_REQUIRES(mutex_);

  mutable Mutex mutex_;
  Records records_ WEIR_GUARDED_BY(mutex_);
  Offsets offsets_ WEIR_GUARDED_BY(mutex_);
  // The writes are in records_ or in the result of take().
  std::unordered_map<std::string, StateWrite*> latest_ WEIR_GUARDED_BY(mutex_);
  std::uint64_t sequence_ WEIR_GUARDED_BY(mutex_) = 0;
  std::uint64_t sealed_ WEIR_GUARDED_BY(mutex_) = 0;
  CommitReach taken_ WEIR_GUARDED_BY(mutex_){kNoOffset, {}};
  std::set<Offset> skipped_ WEIR_GUARDED_BY(mutex_);  // the newest 65,536
  MemoryCharge charge_ WEIR_GUARDED_BY(mutex_){MemoryUse::kSessions};
  std::atomic<std::size_t> bytes_{0};
  std::atomic<std::size_t> state_bytes_{0};
};

// The outputs of the steps, and then those of the records by offset. Borrows from `records`.
std::vector<const OutputRecord*> ordered_outputs(const PendingEffects::Records& records);
// The last write of each key, in the order of those writes. Borrows from `records`.
std::vector<RecordRef> last_writes(const PendingEffects::Records& records);

}  // namespace weir::internal
