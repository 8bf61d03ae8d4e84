#include "operators/plan/time_uses.h"

#include "operators/plan/graph.h"
#include "operators/plan/record_path.h"

#include <weir/operators/internal/column_list.h>
#include <weir/operators/internal/window_plan.h>
#include <weir/operators/timer_store.h>

#include <algorithm>
#include <compare>
#include <set>

namespace weir::internal {
namespace {

// What one operator does with event times.
struct TimeNeeds {
  bool needs_time = false;
  bool needs_fractions = false;
  bool ignores_fractions = false;  // although they could change its results
  bool cuts_times = false;         // its results have whole milliseconds
  bool replaces_times = false;     // its results stand for windows
};

template <class Test>
bool uses_a_store(const Plan& plan, const PlanNode& node, Test test) {
  const auto passes = [&](const std::string& name) {
    const PlanStore* const store = plan.find_store(name);
    return store != nullptr && test(*store);
  };
  return std::ranges::any_of(node.stores, passes) || std::ranges::any_of(node.read_stores, passes);
}

bool has_versions(const PlanStore& store) {
  return store.schema.kind == state::StoreKind::kVersioned;
}

bool has_event_timers(const PlanStore& store) {
  return store.schema.parameters == timer_schema(TimerClock::kEventTime).parameters;
}

TimeNeeds time_needs_of(const Plan& plan, const PlanNode& node) {
  const WindowOptions* const windows = node.windows;
  const bool sorts = node.traits.time == TimeUse::kSorts;
  const auto picks_by_time = [](const PlanStore& store) {
    return store.columns != nullptr && store.columns->compares_times;
  };
  const bool measures = node.traits.time == TimeUse::kMeasures ||
                        uses_a_store(plan, node, has_versions) ||
                        (windows != nullptr && !has_aligned_windows(*windows));
  const bool joins_streams = node.op == Operator::kStreamJoin || node.op == Operator::kValidityJoin;
  return {.needs_time = windows != nullptr || measures || sorts ||
                        node.op == Operator::kRateLimit ||
                        uses_a_store(plan, node, has_event_timers),
          .needs_fractions =
              sorts || (measures && joins_streams) || uses_a_store(plan, node, picks_by_time),
          .ignores_fractions = measures && !joins_streams,
          .cuts_times = node.op == Operator::kToStream || node.kind == NodeKind::kLanes ||
                        (node.kind == NodeKind::kSink && node.is_internal &&
                         !carries_fractions(plan, node.topics.front())),
          .replaces_times = windows != nullptr};
}

// How records reach a node.
struct TimePath {
  NodeId node = 0;
  bool is_cut = false;
  bool follows_window = false;
  friend auto operator<=>(const TimePath&, const TimePath&) = default;
};

void add_time_user(const PlanNode& node, const TimePath& path, const TimeNeeds& use,
                   TimeUsers& users) {
  // The results of different windows have different milliseconds, so only a record of another input
  // can fall within one.
  if (path.follows_window) {
    if (node.op == Operator::kAsofJoin) {
      users.of_milliseconds.push_back(path.node);
    }
    return;
  }
  if (use.needs_time && users.any.empty()) {
    users.any = operator_text(node);
  }
  if (use.ignores_fractions || (use.needs_fractions && path.is_cut)) {
    users.of_milliseconds.push_back(path.node);
  }
}

}  // namespace

TimeUsers time_users_of(const Plan& plan, const PlanNode& source) {
  TimeUsers users;
  std::vector<TimePath> open;
  open.reserve(source.children.size());
  for (const NodeId child : source.children) {
    open.push_back({child});
  }
  for (std::set<TimePath> seen; !open.empty();) {
    const TimePath path = open.back();
    open.pop_back();
    const PlanNode& node = plan.nodes[path.node];
    const bool is_sink = node.kind == NodeKind::kSink;
    if (!seen.insert(path).second || (is_sink && !node.is_internal) ||
        node.uses_processing_time()) {
      continue;
    }
    const TimeNeeds use = time_needs_of(plan, node);
    add_time_user(node, path, use, users);
    if (use.ignores_fractions) {
      continue;
    }
    // The result of a join with a table has the time of the stream's record.
    for (const NodeId next : successors(plan, path.node, kAcrossTasks)) {
      open.push_back(
          {next, path.is_cut || use.cuts_times, path.follows_window || use.replaces_times});
    }
  }
  return users;
}

// Lanes would pass the header to their handler.
bool carries_fractions(const Plan& plan, const std::string& topic) {
  return plan.is_repartition_topic(topic) &&
         std::ranges::none_of(plan.sub_topologies, [&](const SubTopology& part) {
           return part.lanes.has_value() && std::ranges::count(part.source_topics, topic) > 0;
         });
}

}  // namespace weir::internal
