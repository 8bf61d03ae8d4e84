#pragma once

#include <weir/runtime/backend.h>
#include <weir/runtime/finished_records.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace weir::internal {

// An output or a dead letter on its way. `topic` is a place in SessionProcessorOptions::outputs, or
// a handle of SessionTopics once it is pending.
struct OutputRecord {
  std::uint32_t topic = 0;
  PartitionId partition;
  std::optional<std::string> key;
  std::optional<std::string> value;
  Timestamp timestamp = kNoTimestamp;
  Headers headers;

  // Borrows.
  RecordRef ref() const;
};

struct StateWrite {
  std::string key;
  std::optional<std::string> value;  // none: deletes
  Timestamp timestamp = kNoTimestamp;

  // In the changelog. Borrows.
  RecordRef ref() const;
};

// What became of a finished record.
struct RecordEffects {
  std::uint64_t lane_hash = 0;  // lane_hash() of its session
  std::vector<OutputRecord> outputs;
  std::vector<StateWrite> state;

  std::size_t bytes() const;
};

// The records whose effects a transaction has: those below the offset that it commits, and above it
// those that its lane map names as finished.
struct CommitReach {
  Offset end;
  std::optional<FinishedRecords> ahead;
};

// Effects of a partition's finished records until a transaction passes them.
//
// Threading: thread-safe: workers add, the polling thread takes.
// Bounds:    none of its own; whoever dispatches records looks at bytes().
class PendingEffects {
 public:
  using Records = std::map<Offset, RecordEffects>;

  // In place of what an earlier attempt left.
  void add(Offset offset, RecordEffects effects);
  // In the partition's order. They count in bytes() until settle().
  Records take(const CommitReach& reach);
  // Their transaction came to nothing.
  void put_back(Records records);
  // Their transaction is committed.
  void settle(const Records& records);
  std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

  // A record that was skipped as a gap while its handler ran has its dead letter: what the handler
  // does after all must not count beside it.
  void begin(Offset offset);
  // False: the handler has ended meanwhile, and its effects count.
  bool skip(Offset offset);
  // False: it was skipped meanwhile.
  bool end(Offset offset);

 private:
  mutable Mutex mutex_;
  Records records_ WEIR_GUARDED_BY(mutex_);
  std::map<Offset, bool> running_ WEIR_GUARDED_BY(mutex_);  // whether it was skipped
  std::atomic<std::size_t> bytes_{0};
};

}  // namespace weir::internal
