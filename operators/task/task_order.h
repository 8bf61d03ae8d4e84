#pragma once

#include "operators/task/input_progress.h"
#include "operators/task/operator_times.h"
#include "operators/task/ordered_input.h"
#include "operators/task/partition_group.h"
#include "operators/task/stamper.h"
#include "operators/task/tie_watch.h"

#include <weir/operators/internal/late_records.h>
#include <weir/operators/task_time.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::internal {

// Chooses the next record of a task that reads or writes ordered topics: the one with the lowest
// stamp, if that is below the frontier. Ordered inputs are held here. The others, called direct,
// stay in the task's FIFOs and are stamped as they are processed.
//
// Pure. Threading: confined to the task.
class TaskOrder {
 public:
  struct Options {
    // As in OrderPlan::Part.
    bool holds = false;
    bool releases = false;
    bool shares_time = false;
    std::uint32_t writer = 0;
    bool converges = false;  // records that come too late are then not reported
    std::optional<Origins> origins = {};
  };
  struct InputOptions {
    std::string_view topic;  // for warnings; outlives this object
    std::uint64_t source = 0;
    bool is_ordered = false;
    std::optional<TieWatch> ties = {};
    std::size_t branch = 0;  // of inputs whose records have equal stamps, the lowest comes first
    // Of a repartition topic without stamps. Its results of the end of the input stay in that span.
    const ClosingSpan* closing = nullptr;
  };

  // Borrows `fifos`, which has an entry for every input, and `late`.
  TaskOrder(PartitionGroup& fifos, LateRecords& late, const Options& options)
      : fifos_(fifos), late_(late), options_(options), stamper_(options.writer, options.origins) {}

  const Options& options() const { return options_; }
  // Inputs have the indexes of their FIFOs.
  void add_input(const InputOptions& options);
  // Where fetching starts, and what was committed. Also when the log has lost the fetched position.
  void start(std::size_t input, Offset position, LeaderEpoch epoch, const InputProgress& committed);
  // Null for a direct input.
  const OrderedInput* ordered(std::size_t input) const {
    return inputs_[input].options.is_ordered ? &inputs_[input].held : nullptr;
  }
  // Takes a block of an ordered input.
  void add(std::size_t input, RecordBlock block);
  // See OrderedInput. The frontier returns to the first record that is taken back.
  void pass(std::size_t input, const OrderedInput::Released& records);
  void take_back(std::size_t input);
  // Announces the records of a direct input.
  void observe(std::size_t input, std::span<const RecordView> records);
  // Whether an ordered input should not be fetched for now.
  bool is_full(std::size_t input, std::size_t records_max) const;

  // The highest time that was fetched.
  Timestamp seen() const { return seen_; }
  // The input has reached this time without a record.
  void announce(Timestamp time) { seen_ = std::max(seen_, time); }
  Stamp frontier() const { return frontier_; }
  // The lowest frontier that passes all its records, which does not end their millisecond if its
  // inputs are ordered.
  Stamp needed_frontier() const;
  // Whether it has records that need a higher frontier.
  bool is_holding() const;
  // Every record below `frontier` is below these offsets of the inputs. The frontier applies once
  // they are fetched.
  void offer(Stamp frontier, std::vector<Offset> ends);
  struct Gap {
    std::size_t input = 0;
    std::int64_t offsets = 0;
  };
  // What the last offer still needs.
  std::optional<Gap> gap() const;
  // Whether the inputs have been fetched up to these offsets.
  bool has_fetched(std::span<const Offset> ends) const;

  // The task does not start a record above this stamp (OutputBacklog).
  // It is set again after the task has written `turn_bytes`.
  void set_limit(Stamp limit, std::size_t turn_bytes) {
    limit_ = limit;
    turn_bytes_ = turn_bytes;
  }
  // A task that does not hold its input stops before this stamp, so that the exchanges can empty.
  void set_wave_end(Stamp end) { wave_end_ = options_.holds ? kStampMax : end; }
  // Whether its frontier comes from the tasks of its thread, instead of the commits in the log.
  void set_follows_waves(bool follows) { follows_waves_ = follows; }
  bool follows_waves() const { return follows_waves_; }
  bool ends_turn() const { return stamper_.bytes() > turn_bytes_; }
  bool is_ready() const;
  // Only the limit keeps it from being ready.
  bool is_paused() const;
  // The next records, if the frontier allows it. Errors: as PartitionGroup::next().
  Result<std::optional<PartitionGroup::Run>> next(std::size_t records_max);
  // Adds the following records of an ordered input to that run, while they have the time of their
  // stamps and that is before `until`. Returns whether it added any.
  bool extend(PartitionGroup::Run& run, Timestamp until, std::size_t records_max);
  // Those of the run that next() returned.
  std::span<const Place> places() const { return places_; }
  // Its results are stamped by places()[progress] until take(). Borrows `progress`.
  void begin_run(const PartitionGroup::Run& run, const std::size_t& progress);
  // The first `count` records of that run were processed. Untimed ones neither advance stream time
  // nor can be late.
  void take(const PartitionGroup::Run& run, std::size_t count, bool are_untimed = false);

  // When the operators release their next withheld result; INT64_MAX: never.
  void set_release(Timestamp time) { release_ = time; }
  Timestamp release() const { return release_; }
  // Without a record, operator time may advance this far; kNoTimestamp if not at all.
  Timestamp settled_time() const;
  // The results that follow take this place.
  void advance_to(Stamp stamp);

  Stamper& stamper() { return stamper_; }
  Stamp last() const { return last_; }
  // The stamp of a record in the FIFO of a direct input, unless it is out of order.
  Stamp key_of(std::size_t input, const RecordView& record) const {
    return key_of(input, record, inputs_[input].options.source);
  }
  // As InputProgress::next.
  Stamp next_of(std::size_t input) const;
  InputProgress progress(std::size_t input) const;
  std::size_t held_records() const;
  // The records of ordered inputs that were processed since the last commit.
  std::size_t uncommitted_records() const { return uncommitted_records_; }
  void committed();

  // What holds the frontier back.
  const std::optional<TaskWait>& wait() const { return wait_; }
  void set_wait(std::optional<TaskWait> wait) { wait_ = std::move(wait); }

 private:
  struct Input {
    InputOptions options;
    OrderedInput held = {};
    Stamp committed_next = {};
    Offset required = kNoOffset;    // direct: records below it may precede the frontier
    Timestamp time = kNoTimestamp;  // direct: the highest that was processed
  };
  struct Choice {
    std::size_t input = 0;
    Stamp key;    // of its next record
    Stamp until;  // its records are next while their keys are lower
  };
  struct Offer {
    Stamp frontier;
    std::vector<Offset> ends;
  };

  Timestamp time_of(std::size_t fifo, const RecordView& record) const {
    const ClosingSpan* const closing = inputs_[fifo].options.closing;
    const bool has_ended =
        closing != nullptr && closing->until >= std::max<Timestamp>(last_.time, 0);
    return has_ended ? std::min(record.timestamp, closing->until) : record.timestamp;
  }
  // The stamp of a record in a FIFO, unless it is out of order.
  Stamp key_of(std::size_t fifo, const RecordView& record, std::uint64_t source) const {
    const std::int32_t nanos = fifos_.nanos_of(fifo, record);
    const Stamp key{time_of(fifo, record), nanos == 0 ? source : fractional_source(source, nanos)};
    const std::uint32_t row = fifos_.row_number_of(fifo, record);
    return row == 0 ? key : numbered_stamp(key, row);
  }
  void accept_offer();
  bool has_unstamped_head() const;
  bool is_awaiting() const;
  std::optional<Stamp> head_key(std::size_t index, Stamp direct_frontier) const;
  std::optional<Choice> choose() const;
  std::optional<Stamp> next_stamp() const;
  PartitionGroup::Run next_ordered(const Choice& choice, std::size_t records_max);
  PartitionGroup::Run stamp_run(const Choice& choice, std::span<const RecordView> records);
  void take_ordered(const PartitionGroup::Run& run, bool are_untimed);
  void take_direct(const PartitionGroup::Run& run, bool are_untimed);

  PartitionGroup& fifos_;
  LateRecords& late_;
  Options options_;
  Stamper stamper_;
  std::deque<Input> inputs_;
  std::vector<std::size_t> tie_order_;
  std::optional<Stamp> started_frontier_;  // the lowest `next` of the ordered inputs at the start
  Stamp frontier_;
  std::optional<Offer> offer_;
  Stamp limit_ = kStampMax;
  std::size_t turn_bytes_ = SIZE_MAX;
  Stamp wave_end_ = kStampMax;
  bool follows_waves_ = false;
  Stamp last_ = kUnstamped;
  Timestamp seen_ = kNoTimestamp;
  Timestamp release_ = INT64_MAX;
  std::span<const Place> places_;
  std::vector<Place> direct_places_;
  std::size_t uncommitted_records_ = 0;
  std::optional<TaskWait> wait_;
};

}  // namespace weir::internal
