#pragma once

#include "operators/app/app_core.h"
#include "operators/app/frontier_check.h"
#include "operators/task/exchange.h"
#include "operators/task/task.h"

#include <cstddef>
#include <span>
#include <vector>

namespace weir::internal {

// Advances sub-topologies that ordered exchanges connect, in waves: all their tasks go up to one
// common stamp, after which the exchanges are empty. The end of a wave only sets its size. The
// frontiers come from the tasks' own progress, by the rule of FrontierCheck.
//
// Threading: confined to the thread that runs all the tasks.
class WaveGroup {
 public:
  struct Part {
    std::size_t index = 0;  // of the sub-topology
    std::vector<Task*> tasks = {};
    std::vector<Exchange*> inputs = {};  // the ordered ones
    Stamp lowest = {};                   // of what it may still write
  };

  // Borrows all. `parts`: writers first.
  WaveGroup(AppCore& core, std::vector<Part> parts, std::size_t wave_bytes);

  // The tasks get no further than the one that is ahead, so that their readers can catch up.
  void level();
  // From now on they advance only through begin_wave() and raise_frontiers().
  void take_over();
  // They run on their own again.
  void release();
  // Does nothing until the last wave is complete. Errors: the log's, if not retriable.
  Status begin_wave();
  // Delivers the records below the new frontiers. Call it when the writers' buffers are flushed.
  void raise_frontiers();
  std::uint64_t processed() const;
  // Whether it has records to process, now or in a later wave.
  bool is_waiting() const;
  // Until then, begin_wave() may lack end offsets that it does not ask for.
  MonotonicTime rested_at() const { return rested_at_; }
  bool awaits_ends() const { return awaits_ends_; }

 private:
  // An input that is not an ordered topic.
  struct Input {
    Task* task = nullptr;
    std::size_t fifo = 0;
    Offset end;  // of its partition when the round began
  };
  // What the next records of the inputs allow.
  struct Outlook {
    Stamp reach = kStampMax;     // all inputs are known up to here
    Stamp horizon = kUnstamped;  // above all that were stored when the round began
    bool has_unread = false;     // one of those is left
    bool has_empty = false;      // an input has no record
    bool has_records = false;
  };

  bool is_under_way() const;
  Timestamp seen() const;
  bool list_inputs(OrderStage& stage);
  Status begin_round();
  void look_at(const Input& input, Outlook& outlook) const;
  Outlook look_ahead() const;
  void set_end(Stamp end);
  Stamp lowest_of(Task& task) const;
  Stamp lowest_of(const Part& part) const;
  Stamp wanted_frontier(const Part& part) const;
  void raise(const Part& part, Stamp frontier);

  AppCore& core_;
  std::vector<Part> parts_;
  const std::size_t wave_bytes_;
  std::size_t wave_records_ = 256;   // until their size is known
  std::size_t delivered_bytes_ = 0;  // the most that an exchange had in this wave
  // A round covers the records that were stored when it began.
  std::vector<Input> inputs_;  // by task; empty without a round
  std::uint64_t growth_version_ = 0;
  Timestamp round_seen_ = kNoTimestamp;
  std::uint64_t round_processed_ = 0;
  MonotonicTime rested_at_{};
  bool awaits_ends_ = false;
  Stamp end_ = kUnstamped;  // of the wave
};

}  // namespace weir::internal
