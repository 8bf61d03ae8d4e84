#pragma once

#include "operators/task/input_progress.h"

#include <weir/operators/task_time.h>
#include <weir/runtime/backend.h>

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace weir::internal {

// The input partitions of one sub-topology.
struct OrderStage {
  std::string group;  // that commits their offsets
  std::vector<TopicPartition> partitions = {};
  // By partition: the records from an open transaction on do not count.
  std::vector<bool> is_stable_only = {};
  // As in OrderPlan::Part.
  bool holds = false;
  bool releases = false;
  bool is_lanes = false;
  // New partitions whose records may be waiting at their producers. They count as unread.
  std::set<TopicPartition> expected = {};
};

// The offsets that a stage has to read: [start, end). Both are kNoOffset for a deleted topic.
struct ReadRange {
  Offset start = kNoOffset;
  Offset end = kNoOffset;
};
Result<std::vector<ReadRange>> read_ranges(Admin& admin, const OrderStage& stage);
// Only their ends, which usually takes fewer requests.
Result<std::vector<Offset>> read_ends(Admin& admin, const OrderStage& stage);

// Finds the stamp below which some stages have processed and committed everything that was stored
// when a round began (docs/adr/0017-event-time-order.md).
//
// A stage's end offsets are read before its commits, and after the commits of the stages that feed
// it. They are kept once those stages are done, so a round ends although records keep coming.
//
// Threading: confined to one thread.
class FrontierCheck {
 public:
  struct Outcome {
    Stamp frontier;
    std::optional<TaskWait> wait = {};  // the partition that keeps it below the target
  };

  // `stages`: writers first.
  explicit FrontierCheck(std::vector<OrderStage> stages);

  // Starts a round. Every record with a stamp of the target's time was stored before this call.
  void begin(Stamp target);
  // The round has not reached its target.
  bool is_running() const { return is_running_; }
  // Reads the log once. Errors: Admin's; the round can be continued.
  Result<Outcome> pass(Admin& admin);

 private:
  struct Stage {
    OrderStage inputs;
    std::vector<ReadRange> ranges = {};
    bool is_fixed = false;  // the ranges
    bool is_done = false;
    std::uint32_t passes = 0;  // since the ranges were fixed
    // Lanes that read an ordered topic do not know what is left in it. Once they have passed these
    // offsets, they have passed what the earlier stages had when the offsets were read.
    std::vector<ReadRange> lanes_ranges = {};
    Stamp lanes_bound = {};
    Stamp lanes_next = {};
  };
  using Commits = std::vector<const CommittedOffset*>;  // by partition; null: none

  static Status update_ranges(Admin& admin, Stage& stage);
  static void follow_lanes(Stage& stage, const Commits& commits, Stamp upstream);
  Outcome lowest_of(const Stage& stage, const Commits& commits) const;

  std::vector<Stage> stages_;
  Stamp target_;
  bool is_running_ = false;
};

}  // namespace weir::internal
