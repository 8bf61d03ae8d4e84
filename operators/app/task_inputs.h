#pragma once

#include "operators/app/app_core.h"
#include "operators/task/task.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/thread_annotations.h>

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

namespace weir::internal {

// Reads the input partitions of a stream thread into the queues of its tasks and tracks their
// offsets.
//
// Threading: confined to the thread, except wake().
// Bounds:    a partition is paused above buffered.records.per.partition, or with any record while
//            the memory budget's share for fetches is used up.
class TaskInputs {
 public:
  explicit TaskInputs(AppCore& core) : core_(core) {}

  // Adds the inputs of tasks at their committed offsets. A task lives until remove() or close().
  // Errors: kUnstableOffset (nothing was added), kOffsetOutOfRange (see is_start_refused()), the
  // log's.
  Status open(Group& group, std::span<const std::pair<const TaskSpec*, Task*>> tasks);
  Status remove(const std::set<TaskId>& tasks);
  void close();
  void wake();
  // There is no valid offset and auto.offset.reset is none.
  bool is_start_refused() const { return is_start_refused_; }

  // Waits up to `timeout`, unless a task has records to process.
  Status poll(Duration timeout);
  // Whether the last poll() left nothing to fetch.
  bool is_at_end() const;
  // The same, not counting partitions that are paused.
  bool is_exhausted() const;

  bool has_uncommitted() const;
  // Whether the readers of an ordered topic may be waiting for some of that.
  bool has_awaited_progress() const;
  // The positions that changed since the last commit, without those of deleted topics.
  // With `at_least_one`, an unchanged position is returned if there is no other.
  std::vector<PartitionOffset> uncommitted(bool at_least_one);
  // Call after uncommitted() was committed.
  void committed();

  // How far an input has been processed, and how far this thread knows it to reach.
  struct Progress {
    const Task* task = nullptr;
    std::size_t fifo = 0;
    Offset position;
    Offset end;
    bool is_at_end = false;  // the last poll left nothing to fetch
  };
  std::vector<Progress> progress() const;

 private:
  struct Input {
    Task* task = nullptr;
    std::size_t fifo = 0;
    TopicPartition partition;
    PlacementGuard* guard = nullptr;  // null: no state depends on its partitioning
    bool paused = false;
    bool gone = false;  // its topic was deleted
    // Since when it has had no record, here or in the log; only with max.task.idle.ms.
    std::optional<MonotonicTime> idle_since = {};
    Offset committed = kNoOffset;
    // An earlier run may have processed the records below this offset without committing them.
    Offset end_at_start;
    Offset fetch_offset;  // while the assignment changes
    bool is_repartition = false;
    // Of a topic that was ordered in an earlier run, but is not now.
    Cursor cursor = {};
    InputProgress committed_progress = {};
    // With several input topics (confirm_ends()): the end offset when it was last read, and the
    // one before; and whether the task has since received records that may be newer.
    Offset known_end = kNoOffset;
    Offset earlier_end = kNoOffset;
    bool is_end_outdated = false;
    Offset readable_end = kNoOffset;  // as of the start or the last block

    const OrderedInput* ordered() const { return task->ordered_input(fifo); }
    Offset position() const {
      return ordered() == nullptr ? task->fifos().position(fifo) : ordered()->position();
    }
    InputProgress progress() const;
    bool has_moved() const;
    bool is_full(std::size_t records_max) const;
    CommittedOffset to_commit() const;
    void start(Offset offset, LeaderEpoch epoch, InputProgress stored);
  };

  void save_fetch_offsets();
  Status assign();
  Status confirm_ends(const std::set<const Task*>& received);
  bool merges_topics(const Task& task) const;
  void update_lagging();
  Offset readable_end(const Input& input, Offset high_watermark, Offset last_stable) const;
  bool is_renewal_due() const;
  Status add(Task& task, const TopicPartition& partition,
             const std::optional<CommittedOffset>& committed);
  Result<Offset> start_of(const TopicPartition& partition,
                          const std::optional<CommittedOffset>& committed,
                          const PartitionOffsets& log);
  Duration poll_timeout(Duration timeout) const;
  std::size_t buffered_records_max() const;
  void update_pauses();
  void charge(std::span<RecordBlock> blocks) const;
  Status handle_bad_block(const RecordBlock& block);
  void mark_gone(Input& input);
  bool is_awaited(std::uint32_t index);

  AppCore& core_;
  std::vector<Input> inputs_;   // by assignment index
  MonotonicTime confirm_at_{};  // confirm_ends() reads nothing before
  MonotonicTime renew_at_{};
  bool is_renewing_ = false;
  bool is_start_refused_ = false;
  Mutex source_mutex_;  // held by wake() and while source_ is replaced
  std::unique_ptr<RecordSource> source_;
};

}  // namespace weir::internal
