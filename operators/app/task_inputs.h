#pragma once

#include "operators/app/app_core.h"
#include "operators/task/task.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/thread_annotations.h>

#include <memory>
#include <optional>
#include <span>
#include <vector>

namespace weir::internal {

// Reads the input partitions of a stream thread into the queues of its tasks and tracks their
// offsets.
//
// Threading: confined to the thread, except wake().
// Bounds:    a partition is paused above buffered.records.per.partition.
class TaskInputs {
 public:
  explicit TaskInputs(AppCore& core) : core_(core) {}

  // Seeks to the committed offsets. tasks[i] reads specs[i] and lives until close().
  // Errors: kUnstableOffset, kOffsetOutOfRange (see is_start_refused()), the log's.
  Status open(Group& group, std::span<const TaskSpec> specs,
              std::span<const std::unique_ptr<Task>> tasks);
  void close();
  void wake();
  // There is no valid offset and auto.offset.reset is none.
  bool is_start_refused() const { return is_start_refused_; }

  // Waits up to `timeout`, unless a task has records to process.
  Status poll(Duration timeout);

  bool has_uncommitted() const;
  // The positions that changed since the last commit, without those of deleted topics.
  std::vector<PartitionOffset> uncommitted();
  // Call after uncommitted() was committed.
  void committed();

 private:
  struct Input {
    Task* task = nullptr;
    std::size_t fifo = 0;
    TopicPartition partition;
    bool paused = false;
    bool gone = false;  // its topic was deleted
    // Since when it has had no record, here or in the log; only with max.task.idle.ms.
    std::optional<MonotonicTime> idle_since = {};
    Offset committed = kNoOffset;
    // An earlier run may have processed the records below this offset without committing them.
    Offset end_at_start;

    Offset position() const { return task->fifos().position(fifo); }
    bool has_moved() const { return !gone && position() != committed; }
  };

  Status add(Task& task, const TopicPartition& partition,
             const std::optional<CommittedOffset>& committed);
  Result<Offset> start_of(const TopicPartition& partition,
                          const std::optional<CommittedOffset>& committed,
                          const PartitionOffsets& log);
  Duration poll_timeout(Duration timeout) const;
  void update_pauses();
  Status handle_bad_block(const RecordBlock& block);
  void mark_gone(Input& input);
  bool is_awaited(std::uint32_t index);

  AppCore& core_;
  std::vector<Input> inputs_;  // by assignment index
  bool is_start_refused_ = false;
  Mutex source_mutex_;  // held by wake() and while source_ is replaced
  std::unique_ptr<RecordSource> source_;
};

}  // namespace weir::internal
