#include "operators/plan/release_plan.h"

#include "operators/calendar/window_shape.h"
#include "operators/plan/graph.h"
#include "operators/plan/table_updates.h"
#include "operators/plan/time_plan.h"

#include <weir/operators/internal/window_node.h>
#include <weir/operators/internal/window_plan.h>
#include <weir/operators/lanes.h>

#include <algorithm>
#include <set>

// In one thread, every operator has the time of all input. An operator gets that time wherever a
// result would show the difference. The exception is one that would then drop the records of a
// partition or an input that lags behind the others (docs/adr/0072-one-meaning.md).

namespace weir::internal {
namespace {

constexpr Edges kLookupsWithinTask{.stores = true};

bool is_stream_input(const PlanNode& node) {
  return node.kind == NodeKind::kSource && !node.is_internal && !node.input.loads_first;
}

bool has_own_time(const PlanNode& node) {
  return (node.op == Operator::kWindow && !node.uses_processing_time()) || node.withholds_results();
}

class ReleasePlanner {
 public:
  ReleasePlanner(const Plan& plan, OrderPlan& order)
      : plan_(plan), order_(order), timings_(plan_timing(plan)) {
    order_.nodes.resize(plan.nodes.size());
  }

  void run() {
    for (NodeId id = 0; id < plan_.nodes.size(); ++id) {
      const PlanNode& node = plan_.nodes[id];
      report_inherent_order(id);
      const bool has_time = has_own_time(node) || node.traits.time != TimeUse::kNone ||
                            node.op == Operator::kLaneClock;
      if (!has_time || is_behind(id, &PlanNode::uses_processing_time)) {
        continue;
      }
      set_lags(id);
      if (node.withholds_results() || node.op == Operator::kExpiry) {
        choose_role(id);
      }
    }
    for (NodeId id = 0; id < plan_.nodes.size(); ++id) {
      order_.nodes[id].is_tentative = is_tentative(id);
      order_.nodes[id].releases_in_order = releases_in_order(id);
      if (order_.nodes[id].role == ReleaseRole::kFollowsStamps) {
        order_.inexact.erase(id);
      }
      if (plan_.nodes[id].op == Operator::kExpiry && misses_input(id)) {
        order_.inexact[id].reason =
            "its rows expire without the time of an input that is connected to it only through "
            "a foreign-key join or a plain count; run the two parts as separate applications";
      }
    }
  }

 private:
  OrderPlan::Part& part_of(NodeId id) const { return order_.parts[order_.part_of[id]]; }

  bool is_behind(NodeId id, const NodeTest& test) const {
    std::vector<NodeId> before = upstream(plan_, id, kAcrossTasks);
    std::erase(before, id);
    return any_node(plan_, before, test);
  }

  bool leads_to(NodeId id, Edges edges, const NodeTest& test) const {
    std::vector<NodeId> later = downstream(plan_, id, edges);
    std::erase(later, id);
    return any_node(plan_, later, test);
  }

  // Whether the node's results reach such a node through an ordered topic that its task writes.
  bool sends_to(NodeId id, Edges edges, const NodeTest& test) const {
    return std::ranges::any_of(downstream(plan_, id, kWithinTask), [&](NodeId sink) {
      return order_.is_ordered_sink(plan_.nodes[sink]) && leads_to(sink, edges, test);
    });
  }

  void report_inherent_order(NodeId id) {
    const PlanNode& node = plan_.nodes[id];
    if (node.op == Operator::kLimitedAggregate) {
      order_.inexact[id] = {.reason =
                                "max_keys() limits each partition; for one limit, call "
                                "repartition({.partitions = 1}) with a name before it",
                            .needs_several_tasks = true};
    }
    if (node.op == Operator::kLanes && node.lanes->has_timers &&
        sends_to(id, kWithLookups, [](const PlanNode& later) {
          return later.depends_on_order() && later.op != Operator::kLaneClock;
        })) {
      order_.inexact[id].reason =
          "the timers of different keys fire in no fixed order, so a later window or join can "
          "find their results late; set the timers in a keyed function before the lanes instead";
    }
  }

  // Rows expire by the time of their task, whatever withholds their updates within it.
  // A window whose results have no order to keep may spend its grace period on the lag.
  void set_lags(NodeId id) {
    const PlanNode& node = plan_.nodes[id];
    NodeRelease& release = order_.nodes[id];
    for (const NodeId before : upstream(plan_, id, kWithinTask)) {
      if (node.op != Operator::kExpiry || plan_.nodes[before].kind == NodeKind::kSource) {
        release.lag_ms = std::max(release.lag_ms, timings_[before].lag_ms);
      }
    }
    if (release.lag_ms > 0) {
      const bool uses_grace =
          node.op == Operator::kWindow && !leads_to(id, kWithLookups, &PlanNode::depends_on_order);
      release.record_lag_ms =
          std::max<std::int64_t>(0, release.lag_ms - (uses_grace ? node.traits.grace_ms : 0));
    }
  }

  void choose_role(NodeId id) {
    const PlanNode& node = plan_.nodes[id];
    if (node.op == Operator::kExpiry || node.op == Operator::kRateLimit) {
      order_.nodes[id].role = ReleaseRole::kFollowsStamps;  // their inputs have no cache
      part_of(id).releases = true;
    } else if (may_follow_stamps(id)) {
      follow(id, ReleaseRole::kFollowsStamps);
    } else if (sends_to(id, kWithLookups, &PlanNode::depends_on_order)) {
      keep_own_time(id);
    } else if (leads_to(id, kLookupsWithinTask, &PlanNode::depends_on_order)) {
      follow(id, ReleaseRole::kFollowsTask);
    }
  }

  // The time of a single task that reads all inputs is the time of one thread.
  void keep_own_time(NodeId id) {
    order_.inexact[id].reason = obstacle(id);
    if (order_.inexact[id].reason.empty()) {
      order_.inexact[id] = {
          .reason =
              "each partition releases them at its own next record, so they reach the next "
              "operator in no fixed order; call repartition() before it",
          .needs_several_tasks = true};
      follow(id, ReleaseRole::kFollowsTask);
    }
  }

  bool may_follow_stamps(NodeId id) const {
    const PlanNode& node = plan_.nodes[id];
    if (node.traits.has_deadline ? sends_to(id, kAcrossTasks, depends_on_time)
                                 : sends_to(id, kWithLookups, &PlanNode::depends_on_order)) {
      return true;
    }
    return part_of(id).holds &&
           (is_sorted_for(node) || reads_final_results(plan_, id) || has_input_times(id) ||
            (obstacle(id).empty() && leads_to(id, kWithLookups, &PlanNode::depends_on_order)));
  }

  // These have a repartition topic of their own for the time of all inputs.
  static bool is_sorted_for(const PlanNode& node) {
    return node.op == Operator::kKeyedFunction || node.traits.time == TimeUse::kSorts;
  }

  // Whether the stamps come from an input that may be ahead of the node's own.
  bool has_other_inputs(NodeId id) const {
    const std::vector<NodeId> before = upstream(plan_, id, kAcrossTasks);
    for (NodeId other = 0; other < plan_.nodes.size(); ++other) {
      if (is_stream_input(plan_.nodes[other]) && !contains(before, other) &&
          part_of(other).component == part_of(id).component) {
        return true;
      }
    }
    return false;
  }

  // Whether an input shares its time with a task that feeds those of the node through a topic
  // without stamps, and sends no records there itself. The messages of a join do not count, because
  // a record may cause none.
  bool misses_input(NodeId id) const {
    const auto reads_messages = [this](const PlanNode& node) {
      return node.kind == NodeKind::kSource && node.is_internal &&
             carries_messages(plan_, node.topics.front());
    };
    std::set<NodeId> feeding;
    std::set<std::size_t> components;
    for (NodeId peer = 0; peer < plan_.nodes.size(); ++peer) {
      if (part_of(peer).component != part_of(id).component) {
        continue;
      }
      for (const NodeId before : upstream(plan_, peer, kAcrossTasks)) {
        components.insert(part_of(before).component);
      }
      if (!reads_messages(plan_.nodes[peer])) {
        const std::vector<NodeId> senders = upstream(plan_, peer, kAcrossTasks, reads_messages);
        feeding.insert(senders.begin(), senders.end());
      }
    }
    for (NodeId other = 0; other < plan_.nodes.size(); ++other) {
      if (is_stream_input(plan_.nodes[other]) && !feeding.contains(other) &&
          components.contains(part_of(other).component)) {
        return true;
      }
    }
    return false;
  }

  // Why the stamps may be ahead of the input of the node or of the windows that close with it, and
  // the remedy. Empty if only a function could put them there.
  std::string obstacle(NodeId id) const {
    const auto sorts = [](const PlanNode& node) { return node.traits.time == TimeUse::kSorts; };
    for (const NodeId timed : upstream(plan_, id, kWithinTask)) {
      const PlanNode& node = plan_.nodes[timed];
      const std::vector<NodeId> unsorted = upstream(plan_, timed, kAcrossTasks, sorts);
      if (!has_own_time(node) || sorts(node) || !any_node(plan_, unsorted, is_stream_input)) {
        continue;
      }
      if (has_other_inputs(timed)) {
        return "a connected input does not lead to it, so each partition releases them at its own "
               "next record, and they reach the next operator in no fixed order; call "
               "in_time_order() before it, or read reference data with weir::kLoadFirst";
      }
      if (node.op != Operator::kFinalSuppress &&
          std::ranges::any_of(node.parents, [&](NodeId in) { return merges_updates(in); })) {
        return "it reads the updates of a cached table; call every_update() on that table";
      }
    }
    return {};
  }

  bool merges_updates(NodeId id) const {
    return any_node(plan_, upstream(plan_, id, kAcrossTasks), [&](const PlanNode& node) {
      return node.op == Operator::kToStream && may_merge_updates(plan_, node.parents.front());
    });
  }

  // Whether the stamps are the time of the input of the node, and of the windows that close with it.
  bool has_input_times(NodeId id) const {
    const auto may_be_older = [&](const PlanNode& node) {
      return node.traits.changes_times || (node.op == Operator::kToStream &&
                                           !plan_.nodes[node.parents.front()].withholds_results());
    };
    return std::ranges::none_of(upstream(plan_, id, kWithinTask), [&](NodeId timed) {
      const PlanNode& node = plan_.nodes[timed];
      return has_own_time(node) &&
             (may_be_older(node) || is_behind(timed, may_be_older) || has_other_inputs(timed));
    });
  }

  // The windows that feed a suppress must close with it.
  void follow(NodeId id, ReleaseRole role) {
    part_of(id).releases = true;
    for (const NodeId before : upstream(plan_, id, kWithinTask)) {
      ReleaseRole& own = order_.nodes[before].role;
      own = std::max(own, has_own_time(plan_.nodes[before]) ? role : ReleaseRole::kFeeds);
    }
  }

  // The first window of a sliding record may close before the second one of its predecessor.
  bool releases_in_order(NodeId id) const {
    const PlanNode& node = plan_.nodes[id];
    const NodeRelease& release = order_.nodes[id];
    std::vector<NodeId> before = upstream(plan_, id, kWithinTask);
    std::erase(before, id);
    return node.op == Operator::kWindow && node.withholds_results() &&
           node.windows->shape->kind != WindowKind::kSliding && release.lag_ms == 0 &&
           !release.is_tentative &&
           !any_node(plan_, before, [](const PlanNode& other) { return !other.is_stateless(); });
  }

  // Timers and in_time_order() report a record that a keyed function has moved behind their time.
  bool is_tentative(NodeId id) const {
    const PlanNode& node = plan_.nodes[id];
    if (!has_own_time(node) && node.op != Operator::kExpiry) {
      return false;
    }
    const bool is_table_timer = node.op == Operator::kExpiry || node.op == Operator::kRateLimit;
    return order_.nodes[id].role == ReleaseRole::kFollowsTask ||
           (is_table_timer && has_other_inputs(id)) || is_behind(id, [&](const PlanNode& before) {
             return before.traits.changes_times &&
                    (before.op != Operator::kKeyedFunction || !is_sorted_for(node));
           });
  }

  const Plan& plan_;
  OrderPlan& order_;
  std::vector<NodeTiming> timings_;
};

}  // namespace

void plan_releases(const Plan& plan, OrderPlan& order) {
  ReleasePlanner(plan, order).run();
}

}  // namespace weir::internal
