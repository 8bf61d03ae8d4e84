#pragma once

#include "operators/task/node_clock.h"
#include "operators/task/release_pauses.h"
#include "operators/task/task_order.h"

#include <weir/operators/internal/flow.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

namespace weir::internal {

// Releases the withheld results whose order matters. The operators' time follows the stamps, also
// while the task has no record, and each result is stamped with the time that released it. The
// results of all tasks therefore arrive in the order in which one thread would release them.
//
// Threading: confined to the task. Its functions run user code and may throw.
class ReleaseSchedule {
 public:
  // Advances one step of the task, unless the time is negative, and forwards its buffered results.
  using Advance = std::function<void(std::size_t step, Timestamp time)>;

  // Borrows the references.
  ReleaseSchedule(TaskOrder& order, const TaskContext& context, ReleasePauses& pauses,
                  const ClosingSpan& closing, Advance advance)
      : order_(order),
        context_(context),
        pauses_(pauses),
        closing_(closing),
        advance_(std::move(advance)) {}

  // Call for the task's steps, parents first. Borrows the node and its clock.
  void add(std::size_t step, Node& node, const NodeClock& clock);
  // Tells the order when the next result is due.
  void publish();
  // Releases what is due up to `time`, until the task needs a commit. Returns whether it did.
  bool release_until(Timestamp time);
  // Also advances the operators to `time`, for a record with that stamp.
  void advance_to(Timestamp time);
  // After advance_to(): records in order and before this time need no further advance between them.
  // Call catch_up() after them.
  Timestamp quiet_until() const;
  void catch_up() { advance_all(order_.last().time); }
  // Completes the advance that a paused release has interrupted before this entry.
  void continue_at(std::size_t entry) { advance_all(order_.last().time, entry); }
  // At the end of the input: releases the results of one step up to `until`, one release after the
  // other, all with the stamp time `stamp_time`. Call it again if a release has paused.
  void close(std::size_t step, Timestamp until, Timestamp stamp_time);

 private:
  struct Entry {
    std::size_t step = 0;
    Node* node = nullptr;
    const NodeClock* clock = nullptr;

    bool follows() const {
      return clock->plan().role > ReleaseRole::kFeeds && !clock->is_detached();
    }
    std::int64_t lag_ms() const { return clock->plan().lag_ms; }
  };

  Timestamp next_release(const Entry& entry) const;
  Timestamp next_release() const;
  void advance_all(Timestamp time, std::size_t first = 0);
  bool must_stop() const { return context_.failed() || context_.awaits_commit(); }

  TaskOrder& order_;
  const TaskContext& context_;
  ReleasePauses& pauses_;
  const ClosingSpan& closing_;
  Advance advance_;
  std::vector<Entry> entries_;
  Timestamp own_time_ = kNoTimestamp;  // of the task's own records
};

}  // namespace weir::internal
