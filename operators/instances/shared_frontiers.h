#pragma once

#include "operators/instances/assignment_record.h"

#include <weir/runtime/clock.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

namespace weir::internal {

// Lets the stream threads of all instances take turns at checking a frontier. A check reads the
// offsets of all upstream partitions, and its outcome holds for every task of the sub-topology. So
// the application checks as often as one thread would, however many it has. Pure.
class SharedFrontiers {
 public:
  struct Heard {
    FrontierReport report;
    MonotonicTime at = {};
  };

  void clear() { *this = {}; }
  // The ranks of this instance's threads, in a group of `members`.
  void set_ranks(std::map<std::size_t, std::uint32_t> ranks, std::uint32_t members);

  // A pass of one of this instance's threads. Returns whether it is news, which is passed on.
  bool publish(std::size_t thread, FrontierReport report, MonotonicTime now);
  // Bounds: one report for each sub-topology.
  std::vector<FrontierReport> take_unsent();
  // A pass that was read from the topic. Returns false for one of this instance.
  bool receive(const FrontierReport& report, MonotonicTime now);

  std::optional<Heard> latest(std::size_t sub_topology) const;
  // When the thread should begin a round if it hears of none until then. The successor of the last
  // author is first, so that the threads share the work and rarely begin at the same time.
  MonotonicTime turn_of(std::size_t thread, std::size_t sub_topology) const;

 private:
  std::map<std::size_t, std::uint32_t> ranks_;  // by thread
  std::uint32_t members_ = 0;
  std::map<std::size_t, Heard> latest_;  // by sub-topology, like the next one
  std::map<std::size_t, FrontierReport> unsent_;
};

}  // namespace weir::internal
