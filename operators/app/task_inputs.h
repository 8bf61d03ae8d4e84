#pragma once

#include "operators/app/app_core.h"
#include "operators/app/cut_lookahead.h"
#include "operators/app/input_scheduler.h"
#include "operators/app/misplaced_keys.h"
#include "operators/app/task_redrives.h"
#include "operators/task/task.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/internal/growth_gate.h>
#include <weir/runtime/thread_annotations.h>

#include <memory>
#include <optional>
#include <set>
#include <span>
#include <vector>

namespace weir::internal {

// Reads the input partitions of a stream thread into the queues of its tasks and tracks their
// offsets. A task gets the partitions that are added to its families while it runs.
// InputScheduler decides when their records may be processed; this class does the I/O for it.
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
  // There is no valid offset, and auto.offset.reset does not provide one.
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
  struct Input {
    Task* task = nullptr;
    std::size_t fifo = 0;
    TopicPartition partition;
    PlacementGuard* guard = nullptr;  // null: no state depends on its partitioning
    bool paused = false;
    Offset committed = kNoOffset;
    // An earlier run may have processed the records below this offset without committing them.
    Offset end_at_start;
    Offset fetch_offset;  // while the assignment changes
    bool is_repartition = false;
    // Of a topic that was ordered in an earlier run, but is not now.
    Cursor cursor = {};
    InputProgress committed_progress = {};
    bool has_siblings = false;  // its topic has grown
    bool grows_in_order = false;
    // Of a child, until its ancestors have reached their cuts; shared with those added with it.
    std::shared_ptr<GrowthGate> gate = {};
    bool was_gated = false;  // an earlier run has begun it before it had passed its cuts
    std::optional<MisplacedKeys::Check> placement = {};

    const OrderedInput* ordered() const { return task->ordered_input(fifo); }
    Offset position() const {
      return ordered() == nullptr ? task->fifos().position(fifo) : ordered()->position();
    }
    InputProgress progress() const;
    CommittedOffset to_commit(bool is_closed) const;
    void start(Offset offset, LeaderEpoch epoch, InputProgress stored);
  };

  bool is_gone(std::size_t index) const {
    return scheduler_.state(index) == InputScheduler::State::kGone;
  }
  bool is_closed(std::size_t index) const {
    return scheduler_.state(index) == InputScheduler::State::kClosed;
  }

  // The assignment
  Status add_all(std::span<const NewInput> added, TaskState state);
  Status add(const NewInput& added, const std::optional<CommittedOffset>& committed,
             TaskState state);
  Result<Offset> start_of(const TopicPartition& partition,
                          const std::optional<CommittedOffset>& committed,
                          const PartitionOffsets& log);
  void save_fetch_offsets();
  // Drops the inputs that are gone and those of `removed`, and gives the others to the source.
  Status assign(const std::set<TaskId>& removed = {});

  // A poll
  Duration poll_timeout(Duration timeout) const;
  std::size_t buffered_records_max() const;
  bool is_full(std::size_t index, std::size_t records_max) const;
  void update_pauses();
  void charge(std::span<RecordBlock> blocks) const;
  Status receive(std::span<RecordBlock> blocks);
  Status deliver();
  Status handle_bad_block(const RecordBlock& block);
  void mark_gone(std::size_t index);
  InputScheduler::Fetched fetched(std::uint32_t index) const;
  Status confirm_ends();
  void update_tasks();

  // Growth (ADR 0046)
  bool uses_time(Task& task) const;
  // Appends the partitions of the family of `first` that the task does not read yet.
  void list_family(Task& task, const TopicPartition& first, std::vector<NewInput>& missing) const;
  Status notice_growth(const InputScheduler::Topics& topics);
  Status follow_growth();
  void warn_if_noticed_late(const Input& child) const;
  Status describe(std::size_t index);
  Status update_gates();
  Status update_gate(std::size_t index);

  // Commits
  bool is_renewal_due() const;
  bool has_moved(std::size_t index) const;

  AppCore& core_;
  Group* group_ = nullptr;
  CutLookahead lookahead_;
  MisplacedKeys misplaced_;
  InputScheduler scheduler_;
  TaskRedrives redrives_{core_};
  std::vector<Input> inputs_;         // by assignment index, like the scheduler's
  std::uint64_t growth_version_ = 0;  // that the inputs reflect
  MonotonicTime renew_at_{};
  bool is_renewing_ = false;
  bool is_start_refused_ = false;
  Mutex source_mutex_;  // held by wake() and while source_ is replaced
  std::unique_ptr<RecordSource> source_;
};

}  // namespace weir::internal
