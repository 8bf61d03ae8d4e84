#pragma once

#include "operators/plan/plan.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir::internal {

// What a node has to do with the results that its task releases (ReleaseSchedule).
enum class ReleaseRole : std::uint8_t {
  kNone,
  kFeeds,          // its buffered results must reach the operator that withholds them
  kFollowsTask,    // also, its time follows the records of its task
  kFollowsStamps,  // or those of all connected tasks
};

// How a node's time relates to the stamps.
struct NodeRelease {
  ReleaseRole role = ReleaseRole::kNone;
  std::int64_t lag_ms = 0;  // how far it follows behind them
  // If records reach it late and out of order: a record advances it to at most this far behind them.
  std::optional<std::int64_t> record_lag_ms = {};
  // Its records may be far behind the stamps, as after a function that moves timestamps. It is
  // therefore advanced only to release something, and no longer once such a record has come.
  bool is_tentative = false;
  // A record that is in order gives it nothing to release before what it withholds already.
  bool releases_in_order = false;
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
    // One of its nodes has a ReleaseRole.
    bool releases = false;
    // Its results need origins: they lead to a topic in which several tasks write the same stamp.
    bool has_origins = false;
    // Shared by the sub-topologies that ordered topics connect; one of their indexes.
    std::size_t component = 0;
    bool shares_time = false;  // a part of its component releases
    // The sub-topologies that feed it through ordered topics at any distance, writers first.
    std::vector<std::size_t> upstream = {};
    // Those that read the ordered topics that it writes.
    std::vector<std::size_t> readers = {};

    bool is_ordered() const { return holds || stamps || releases; }
  };
  struct Inexact {
    std::string reason;  // and the remedy
    bool needs_several_tasks = false;
  };

  std::set<std::string> topics;
  // Of all source topics: decides between records of equal time. Joined tables come first.
  std::map<std::string, std::size_t> ranks;
  // See branch_ranks(). Between records of one stamp, these come before `ranks`.
  std::map<std::string, std::size_t> branches;
  std::vector<Part> parts;           // by sub-topology
  std::vector<NodeRelease> nodes;    // by NodeId
  std::vector<std::size_t> part_of;  // by NodeId
  // Topics that the application writes and that should be ordered but cannot, with the reason.
  std::map<std::string, std::string> unordered;
  // Operators that may not have the results of one thread.
  std::map<NodeId, Inexact> inexact;
  // By ordered topic to which several tasks can write records with one stamp: an operator of its
  // reader whose results can show their order.
  std::map<std::string, NodeId> tie_users;

  // Whether any task needs a TaskOrder.
  bool is_needed() const { return std::ranges::any_of(parts, &Part::is_ordered); }
  bool has_origins() const { return std::ranges::any_of(parts, &Part::has_origins); }
  bool is_ordered_sink(const PlanNode& node) const {
    return node.kind == NodeKind::kSink && node.is_internal && topics.contains(node.topics.front());
  }
};

// Whether a record that comes after newer ones may be lost.
inline bool depends_on_time(const PlanNode& node) {
  return node.traits.has_deadline || node.withholds_results();
}

OrderPlan plan_order(const Plan& plan);

}  // namespace weir::internal
