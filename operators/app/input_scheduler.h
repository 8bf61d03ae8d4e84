#pragma once

#include "operators/app/input_growth.h"
#include "operators/task/task_id.h"

#include <weir/runtime/clock.h>
#include <weir/runtime/record.h>

#include <chrono>
#include <cstddef>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// Decides when a fetched block goes to its task, and for which inputs a task must wait before it
// merges the others by timestamp. It has no clock and does no I/O. In each poll, its owner
//
//   1. fetches for up to wait_max(), and passes the blocks to receive() or fail(),
//   2. calls release() and plan_confirmation(), and asks the log what they return,
//   3. passes what has grown to add() and describe(),
//   4. gives the tasks update_awaited() and is_lagging(), and only then lets them process.
//
// The blocks of take_deliveries() must reach their tasks before step 3. An input has the index of
// its assignment at the source.
//
// Threading: confined to its owner. Bounds: the owner pauses an input for its held_records().
class InputScheduler {
 public:
  // A producer sends the batches of two partitions up to linger.ms apart, and their leaders commit
  // them independently.
  static constexpr Duration kFamilyDelay = std::chrono::milliseconds(50);

  struct Options {
    std::chrono::milliseconds idle_max{0};  // max.task.idle.ms; negative: no input is awaited
    bool confirms_ends = true;
    bool reads_committed = false;
    bool is_shared = false;  // the log is in another process
    Duration family_delay = kFamilyDelay;
    // Idle time must not pass an open transaction, which no fetch reveals. If this is not zero, the
    // end offsets are also confirmed at this interval.
    Duration idle_check = Duration::zero();
  };
  // An input changes its state only in this order.
  enum class State {
    kClosed,  // a child with an unknown cut; its blocks are held
    kOpen,
    kGone,  // its topic was deleted
  };
  struct Spec {
    TaskId task;
    std::string topic;
    bool is_repartition = false;
    bool loads_first = false;
    // An unordered repartition topic whose timestamps become the task's stamps. Other tasks write it,
    // and they may have fetched later input than this one.
    bool advances_stamps = false;
  };
  struct TaskTraits {
    bool uses_time = false;
    bool holds_input = false;         // the frontier orders its inputs
    bool reads_other_topics = false;  // not counting repartition topics
  };
  // What a task does, as seen from one of its inputs.
  enum class Activity {
    kReady,
    kStalled,  // it needs the keys below a cut
    kInOutage,
    kWaitsForInput,  // it has records, but awaits this input
    kOther,
  };
  // What the source says about an input.
  struct Fetched {
    Offset position;
    bool is_at_end = false;
    bool is_paused = false;
  };
  using Topics = std::set<std::string>;
  // Questions for the log.
  struct Confirmation {
    MonotonicTime began;
    Topics topics = {};                    // their partition counts
    std::vector<std::size_t> inputs = {};  // their end offsets; none if nothing is to be asked
  };

  explicit InputScheduler(Options options) : options_(options) {}

  // --- The assignment
  // Appends an input. `log`: its offsets now.
  void add(Spec spec, State state, const PartitionOffsets& log);
  // Later inputs move down by one. Requires: the deliveries were taken.
  void remove(std::size_t index);
  void clear();
  void describe(std::size_t index, PartitionId partition, const InputGrowth::Topic& topic,
                TaskTraits task);
  // All cuts of the input are known. Requires: it is closed.
  void open(std::size_t index);
  void set_gone(std::size_t index);

  // --- A poll
  // How long the next fetch may wait as far as this input is concerned; may be negative.
  Duration wait_max(std::size_t index, Activity activity, MonotonicTime now) const;
  // Requires: the block's status is ok.
  void receive(RecordBlock block);
  // The source has returned an error, and may be moved to any offset. An open input delivers what
  // it holds. A closed one discards it, so it must be fetched again.
  void fail(std::size_t index);
  // Delivers the held blocks that are due. Returns the topics whose partition counts must be read
  // before any record is processed.
  [[nodiscard]] Topics release(MonotonicTime now);
  // In the order of their offsets, each with its input's present index.
  std::vector<RecordBlock> take_deliveries() { return std::exchange(deliveries_, {}); }
  // `fetched`: by input. Unless it has no inputs, pass the result to confirm() or postpone().
  [[nodiscard]] Confirmation plan_confirmation(std::span<const Fetched> fetched, MonotonicTime now);
  // `ends`: up to where `asked.inputs` must be read. For a task that uses time, they include the
  // records behind an open transaction.
  void confirm(const Confirmation& asked, std::span<const Offset> ends, MonotonicTime now);
  // The log did not answer.
  void postpone(const Confirmation& asked, MonotonicTime now);
  // Returns whether the task must wait while it has no record of the input.
  bool update_awaited(std::size_t index, const Fetched& fetched, bool has_records,
                      MonotonicTime now);

  // --- Queries
  State state(std::size_t index) const { return inputs_[index].state; }
  // Whether the input has a block that only its unknown cuts may be holding back.
  bool needs_cuts(std::size_t index) const { return inputs_[index].needs_cuts(); }
  std::size_t held_records(std::size_t index) const { return inputs_[index].held_records; }
  // As of the start or the last block.
  Offset readable_end(std::size_t index) const { return inputs_[index].readable_end; }
  // As of update_awaited(): the offsets that the input has, but that cannot be fetched yet.
  std::int64_t blocked_offsets(std::size_t index) const { return inputs_[index].blocked_offsets; }
  // Whether nothing but those offsets is a reason to await the input.
  bool is_only_blocked(std::size_t index) const;
  // The input's records below this offset need not wait for blocked offsets, which were stored after
  // them. Otherwise a producer that always has a transaction open would hold them back for good.
  Offset cleared_end(std::size_t index) const { return inputs_[index].cleared_end; }
  // Whether the input has records that its task has not received.
  bool is_lagging(std::size_t index, const Fetched& fetched) const;

  // They hold whatever the log returns. It visits every held block, so do not call it in each poll.
  void check_invariants() const;

 private:
  enum class Timing {
    kUntimed,  // its task has no use for event time
    kPrompt,   // a block is delivered at once
    kDelayed,  // see release()
  };
  struct Input {
    Spec spec;
    State state = State::kOpen;
    Timing timing = Timing::kUntimed;
    bool is_merged = false;    // the task's results depend on the order of its inputs
    bool is_expected = false;  // see InputGrowth::Topic::expected_from
    Offset readable_end = kNoOffset;
    // Since when it has had no record, here or in the log; only with max.task.idle.ms.
    std::optional<MonotonicTime> idle_since = {};
    // The end offset of the last confirmation, and of the one before; and whether the task has since
    // received records that may be newer.
    Offset known_end = kNoOffset;
    Offset earlier_end = kNoOffset;
    bool is_end_outdated = false;
    std::int64_t blocked_offsets = 0;
    // A round is a confirmation whose ends stay fixed until all inputs of the task have reached them
    // or are paused. That clears the records which were stored before it.
    Offset asked_position = kNoOffset;
    Offset round_position = kNoOffset;
    Offset round_end = kNoOffset;  // unset between rounds
    Offset cleared_end = kNoOffset;
    // The end of a round that it has not reached. Cleared records still wait for what is below it.
    Offset owed_end = kNoOffset;
    std::vector<RecordBlock> held = {};
    std::size_t held_records = 0;
    Offset released_end = kNoOffset;       // the delay is over for the records below it
    Offset next_released_end = kNoOffset;  // the same from `release_at_` on

    bool is_early(const RecordBlock& block) const {
      return timing == Timing::kDelayed && block.next_offset > released_end;
    }
    bool needs_cuts() const { return state == State::kClosed && !held.empty(); }
    // Forgets the held blocks and the offsets that depend on the source's position.
    void restart();
  };

  void set_readable_end(Input& input, Offset high_watermark, Offset last_stable) const;
  void deliver(std::size_t index, RecordBlock block);
  void deliver_due(std::size_t index);
  void schedule_release(MonotonicTime now);
  void end_rounds(std::span<const Fetched> fetched);

  const Options options_;
  std::vector<Input> inputs_;
  std::vector<RecordBlock> deliveries_;
  Topics unchecked_topics_;          // the next result of release()
  std::set<TaskId> outdated_tasks_;  // by the deliveries since plan_confirmation()
  std::optional<MonotonicTime> release_at_;
  MonotonicTime confirm_at_{};  // no confirmation begins before
  MonotonicTime idle_check_at_{};
};

}  // namespace weir::internal
