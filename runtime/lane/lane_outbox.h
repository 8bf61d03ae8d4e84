#pragma once

#include "runtime/lane/lane_messages.h"

#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <functional>
#include <utility>
#include <vector>

namespace weir::internal {

// Carries results from the lanes to the polling thread. It has its own lock, so that polling does
// not contend with workers that are taking attempts.
//
// Threading: thread-safe. Bounds: the records that the dispatcher has sent.
class LaneOutbox {
 public:
  struct Contents {
    std::vector<ShardReport> reports;
    std::vector<std::vector<Delivery>> spare;  // emptied vectors, for reuse
    std::uint32_t flushes = 0;                 // completed flush requests
    Status flush_error;
    bool empty() const { return reports.empty() && flushes == 0; }
  };
  enum class Urgency : std::uint8_t { kIdle, kNextPoll, kInterruptPoll };
  using Notify = std::function<void(Urgency)>;

  explicit LaneOutbox(Notify notify) : notify_(std::move(notify)) {}

  // Leaves both arguments empty.
  void add_report(ShardReport& report, std::vector<std::vector<Delivery>>& spare);
  void add_flushes(std::uint32_t count, Status result);
  // Notifies the polling thread of what was added, if necessary. Requires: no lock is held.
  void announce();
  void notify() const { notify_(Urgency::kNextPoll); }
  // Replaces `contents` and reuses its memory.
  void take(Contents& contents);

 private:
  static constexpr std::size_t kSpareReportsMax = 8;

  const Notify notify_;
  std::atomic<Urgency> unannounced_{Urgency::kIdle};
  Mutex mutex_;
  Contents contents_ WEIR_GUARDED_BY(mutex_);
  std::vector<ShardReport> spare_reports_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::internal
