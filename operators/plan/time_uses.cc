#include "operators/plan/time_uses.h"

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
struct TimeUse {
  bool needs_time = false;
  bool needs_fractions = false;
  bool ignores_fractions = false;  // although they could change its results
  bool needs_order = false;
  bool cuts_times = false;      // its results have whole milliseconds
  bool replaces_times = false;  // its results stand for windows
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

bool takes_records_in_order(const Plan& plan, const PlanNode& node) {
  const auto has_plain_rows = [](const PlanStore& store) { return !store.is_buffer; };
  const auto has_columns = [](const PlanStore& store) { return store.columns != nullptr; };
  const auto is_joined = [&](const PlanNode& other) {
    return std::ranges::find_first_of(node.stores, other.read_stores) != node.stores.end();
  };
  if (!node.join_inputs.empty() || std::ranges::any_of(plan.nodes, is_joined)) {
    return !node.orders_records;
  }
  return node.order_use != OrderUse::kNone && !node.orders_records &&
         !node.factory->only_counts() && uses_a_store(plan, node, has_plain_rows) &&
         !uses_a_store(plan, node, has_columns);
}

TimeUse time_use_of(const Plan& plan, const PlanNode& node) {
  const auto* windows = dynamic_cast<const WindowFactoryBase*>(node.factory.get());
  const auto picks_by_time = [](const PlanStore& store) {
    return store.columns != nullptr && store.columns->compares_times;
  };
  const bool measures = node.measures_time || uses_a_store(plan, node, has_versions) ||
                        (windows != nullptr && !has_aligned_windows(windows->options()));
  const bool joins_streams = !node.join_inputs.empty() && node.takes_events;
  return {.needs_time = windows != nullptr || measures || node.orders_records || node.limits_rate ||
                        uses_a_store(plan, node, has_event_timers),
          .needs_fractions = node.orders_records || uses_a_store(plan, node, picks_by_time),
          .ignores_fractions = measures,
          .needs_order = !measures && !joins_streams && takes_records_in_order(plan, node),
          .cuts_times = node.forwards_changes || node.kind == NodeKind::kLanes || joins_streams ||
                        (node.kind == NodeKind::kSink && node.is_internal &&
                         !carries_fractions(plan, node.topics.front())),
          .replaces_times = windows != nullptr};
}

// How records reach a node.
struct TimePath {
  NodeId node = 0;
  bool is_cut = false;
  bool has_source_order = true;
  bool follows_window = false;
  friend auto operator<=>(const TimePath&, const TimePath&) = default;
};

void add_time_user(const PlanNode& node, const TimePath& path, const TimeUse& use,
                   TimeUsers& users) {
  // The results of different windows have different milliseconds, so only a record of another input
  // can fall within one.
  if (path.follows_window) {
    if (node.orders_records && !node.join_inputs.empty()) {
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
  if (use.needs_order && path.has_source_order && !users.of_order.has_value()) {
    users.of_order = path.node;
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
        uses_processing_time(node.factory.get())) {
      continue;
    }
    const TimeUse use = time_use_of(plan, node);
    add_time_user(node, path, use, users);
    if (use.ignores_fractions) {
      continue;
    }
    // The result of a join with a table has the time of the stream's record, so only a sink leads
    // to other nodes than its children.
    for (const NodeId next : is_sink ? nodes_fed_by(plan, node) : node.children) {
      open.push_back({next, path.is_cut || use.cuts_times,
                      path.has_source_order && !is_sink && !node.orders_records,
                      path.follows_window || use.replaces_times});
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
