#pragma once

#include <weir/runtime/clock.h>

#include <atomic>

namespace weir::log {

// Until when this node may assume that the quorum has not given its partitions to other nodes. It
// sends clients elsewhere and withholds end offsets; the safety of writes does not depend on it. It cannot lapse before it is first set.
//
// Threading: thread-safe.
class QuorumLease {
 public:
  void hold_until(MonotonicTime deadline) { deadline_ = deadline; }
  // Before this time, the controller cannot have fenced the node, or moved its leaderships off a full disk.
  void assure_until(MonotonicTime time) { assured_until_ = time; }
  MonotonicTime assured_until() const { return assured_until_; }
  bool has_lapsed(MonotonicTime now) const { return now > deadline_.load(); }

 private:
  std::atomic<MonotonicTime> deadline_ = MonotonicTime::max();
  std::atomic<MonotonicTime> assured_until_ = MonotonicTime::max();
};

}  // namespace weir::log
