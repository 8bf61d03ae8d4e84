#pragma once

#include <weir/runtime/clock.h>

#include <atomic>

namespace weir::log {

// Until when this node may assume that the quorum has not given its partitions to other nodes. It
// only sends clients elsewhere; no guarantee depends on it. It cannot lapse before it is first set.
//
// Threading: thread-safe.
class QuorumLease {
 public:
  void hold_until(MonotonicTime deadline) { deadline_ = deadline; }
  bool has_lapsed(MonotonicTime now) const { return now > deadline_.load(); }

 private:
  std::atomic<MonotonicTime> deadline_ = MonotonicTime::max();
};

}  // namespace weir::log
