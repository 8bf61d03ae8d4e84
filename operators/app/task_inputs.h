#pragma once

#include "operators/app/app_core.h"
#include "operators/app/cut_lookahead.h"
#include "operators/task/task.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/thread_annotations.h>

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string_view>
#include <vector>

namespace weir::internal {

// Reads the input partitions of a stream thread into the queues of its tasks and tracks their
// offsets. A task gets the partitions that are added to its families while it runs.
//
// Threading: confined to the thread, except wake().
// Bounds:    a partition is paused above buffered.records.per.partition, or with any record while
//            the memory budget's share for fetches is used up.
class TaskInputs {
 public:
  explicit TaskInputs(AppCore& core);

  // Adds the inputs of tasks at their committed offsets. A task lives until remove() or close(),
  // and so does the group.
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
  struct NewInput {
    Task* task = nullptr;
    TopicPartition partition;
    std::int32_t known_partitions = 0;  // as in GrowthGateOptions; 0 for the first of a family
  };
  enum class TaskState { kStarting, kRunning };
  // Where the log does not check it: the keys from `cut` on should follow the topic's count.
  struct KeyCheck {
    InputGrowth::Topic topic;
    Offset cut;
    // The timestamp of the first record of a child; INT64_MAX if there is none.
    std::map<PartitionId, Timestamp> first_times = {};
  };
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
    // If `is_merged` (confirm_ends()): the end offset when it was last read, and the
    // one before; and whether the task has since received records that may be newer.
    Offset known_end = kNoOffset;
    Offset earlier_end = kNoOffset;
    bool is_end_outdated = false;
    Offset readable_end = kNoOffset;  // as of the start or the last block
    bool is_merged = false;           // the task's results depend on the order of its inputs
    bool uses_time = false;           // its task does
    bool has_siblings = false;        // its topic has grown
    bool grows_in_order = false;
    // Of a child, until its ancestors have reached their cuts; shared with those added with it.
    std::shared_ptr<GrowthGate> gate = {};
    bool is_closed = false;    // its blocks are delayed until all its cuts are known
    bool was_gated = false;    // an earlier run has begun it before it had passed its cuts
    bool is_expected = false;  // see InputGrowth::Topic::expected_from
    std::optional<KeyCheck> placement = {};
    // See release_delayed(). The blocks count as buffered.
    bool is_delayed = false;
    std::vector<RecordBlock> delayed = {};
    std::size_t delayed_records = 0;
    Offset released_end = kNoOffset;
    Offset next_released_end = kNoOffset;

    const OrderedInput* ordered() const { return task->ordered_input(fifo); }
    Offset position() const {
      return ordered() == nullptr ? task->fifos().position(fifo) : ordered()->position();
    }
    bool is_early(const RecordBlock& block) const {
      return is_delayed && block.next_offset > released_end;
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
  void update_lagging();
  Offset readable_end(const Input& input, Offset high_watermark, Offset last_stable) const;
  bool is_renewal_due() const;
  Status add_all(std::span<const NewInput> added, TaskState state);
  Status add(const NewInput& added, const std::optional<CommittedOffset>& committed,
             TaskState state);
  Status receive(std::span<RecordBlock> blocks, std::set<const Task*>& received);
  Status deliver(Input& input, RecordBlock block, std::set<const Task*>& received);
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

  bool uses_time(Task& task) const;
  // Appends the partitions of the family of `first` that the task does not read yet.
  void list_family(Task& task, const TopicPartition& first, std::vector<NewInput>& missing) const;
  Status notice_growth(const std::set<std::string_view>& topics);
  Status follow_growth();
  void warn_if_noticed_late(const Input& child) const;
  Status describe(Input& input);
  Status update_gates();
  Status update_gate(Input& input);
  Status release_delayed(std::set<const Task*>& received);
  void schedule_release();
  Status deliver_delayed(Input& input, std::set<const Task*>& received);
  Timestamp first_time(const TopicPartition& child, KeyCheck& check) const;
  void count_misplaced(Input& input, std::span<const RecordView> records);

  AppCore& core_;
  Group* group_ = nullptr;
  CutLookahead lookahead_;
  std::uint64_t growth_version_ = 0;  // that the inputs reflect
  std::optional<MonotonicTime> release_at_;
  MonotonicTime next_misplaced_warning_{};
  std::vector<Input> inputs_;   // by assignment index
  MonotonicTime confirm_at_{};  // confirm_ends() reads nothing before
  MonotonicTime renew_at_{};
  bool is_renewing_ = false;
  bool is_start_refused_ = false;
  Mutex source_mutex_;  // held by wake() and while source_ is replaced
  std::unique_ptr<RecordSource> source_;
};

}  // namespace weir::internal
