#pragma once

#include "operators/plan/plan.h"

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {

// What a node has to do with the results that its task releases (ReleaseSchedule).
enum class ReleaseRole : std::uint8_t {
  kNone,
  kFeeds,          // its buffered results must reach the operator that withholds them
  kFollowsStamps,  // also, its time follows the stamps of the task
};

// Which parts of a plan take part in event-time order (docs/adr/0017-event-time-order.md). Topics
// are named as in the plan.
struct OrderPlan {
  struct Part {
    bool holds = false;   // reads an ordered topic
    bool stamps = false;  // writes one
    // Its results can depend on the order of records with different keys or topics.
    bool uses_time = false;
    // It has or follows a foreign-key join, whose messages are never ordered, and leads only to
    // tables, which end the same in any order.
    bool converges = false;
    // Withholds results that a later window needs, and releases them as other tasks advance.
    bool releases = false;
    // Shared by the sub-topologies that ordered topics connect; one of their indexes.
    std::size_t component = 0;
    bool shares_time = false;  // a part of its component releases
    // The sub-topologies that feed it through ordered topics at any distance, writers first.
    std::vector<std::size_t> upstream = {};
    // Those that read the ordered topics that it writes.
    std::vector<std::size_t> readers = {};
  };

  std::set<std::string> topics;
  // Of all source topics: decides between records of equal time. Joined tables come first.
  std::map<std::string, std::size_t> ranks;
  std::vector<Part> parts;         // by sub-topology
  std::vector<ReleaseRole> roles;  // by NodeId
  // Topics that the application writes and that should be ordered but cannot, with the reason.
  std::map<std::string, std::string> unordered;
  // Operators whose results can differ between runs for another reason, with that reason.
  std::map<std::string, std::string> inexact;
};

OrderPlan plan_order(const Plan& plan);

}  // namespace weir::internal
