#include "tests/event_time/graphs/timing.h"

#include <algorithm>
#include <map>
#include <numeric>
#include <set>

namespace weir::test::graphs {
namespace {

// Disjoint sets of nodes.
class Parts {
 public:
  explicit Parts(std::size_t nodes) : parts_(nodes) {
    std::iota(parts_.begin(), parts_.end(), std::size_t{0});
  }
  std::size_t of(std::size_t node) const { return parts_[node]; }
  void unite(std::size_t a, std::size_t b) { std::ranges::replace(parts_, of(a), of(b)); }

 private:
  std::vector<std::size_t> parts_;
};

Millis window_delay(const Node& node) {
  constexpr Millis kLongestDay = 2 * kDay;  // allows for any change of the offset
  const Millis size = node.window == Window::kCalendar ? kLongestDay : node.size;
  switch (node.emission) {
    case Emission::kOnClose:
    case Emission::kSuppressed:
      return size + node.grace + (node.is_aligned() ? 0 : 1);
    case Emission::kAtWindowEnd:
      // The ranking of top_per_window() is a second window, of one millisecond.
      return node.grace + (node.op == Op::kTopPerWindow ? 2 : 1);
    default:
      return 0;
  }
}

Millis delay_of(const Node& node) {
  switch (node.op) {
    case Op::kProcess:
    case Op::kLanes:
    case Op::kKeyed:
    case Op::kConnect:
      return node.size > 0 ? node.grace + 1 : 0;
    case Op::kInTimeOrder:
    case Op::kAsofJoin:
      return node.grace + 1;
    case Op::kStreamJoin:
      return node.join == Join::kInner ? 0 : std::max(node.size, node.advance) + node.grace + 1;
    case Op::kVersionedJoin:
      return node.grace;
    case Op::kSuppress:
      return node.size;
    default:
      return node.has_windows() ? window_delay(node) : 0;
  }
}

bool needs_keys_together(const Node& node) {
  return node.groups() || node.op == Op::kAssumePartitioned || node.op == Op::kDistinct ||
         node.op == Op::kProcess || node.op == Op::kToTable ||
         (node.op >= Op::kStreamJoin && node.op <= Op::kLookup && node.op != Op::kGlobalJoin);
}

bool repartitions(const Node& node, const Timing& input) {
  return node.op == Op::kRepartition || node.op == Op::kLanes || node.op == Op::kWindowOfAll ||
         node.op >= Op::kRegroup || (node.groups() && node.by != By::kKey) ||
         (needs_keys_together(node) && input.changes_key);
}

bool changes_key(const Node& node, bool has_changed_input) {
  if (node.is_table()) {
    return false;
  }
  if (node.has_windows() || node.op == Op::kProcess ||
      (node.op >= Op::kMap && node.op <= Op::kSelectKey) ||
      (node.op >= Op::kKeyed && node.op <= Op::kInTimeOrder)) {
    return true;
  }
  return has_changed_input && !needs_keys_together(node) && node.op != Op::kRepartition &&
         node.op != Op::kLanes;
}

}  // namespace

std::vector<Timing> timings_of(const Graph& graph) {
  const std::size_t count = graph.nodes.size();
  std::vector<Timing> timings(count);
  Parts connected(count);
  Parts tasks(count);
  std::multimap<std::size_t, Millis> entries;  // the lags at which nodes read topics
  for (std::size_t index = 0; index < count; ++index) {
    const Node& node = graph.nodes[index];
    bool has_changed_input = false;
    if (node.is_source()) {
      entries.emplace(index, 0);
    }
    for (const std::size_t input : node.inputs) {
      const Millis lag = timings[input].lag + delay_of(graph.nodes[input]);
      timings[index].lag = std::max(timings[index].lag, lag);
      has_changed_input = has_changed_input || timings[input].changes_key;
      connected.unite(index, input);
      if (repartitions(node, timings[input]) || node.op == Op::kForeignJoin) {
        entries.emplace(index, lag);
      }
      if (!repartitions(node, timings[input])) {
        tasks.unite(index, input);
      }
    }
    timings[index].changes_key = changes_key(node, has_changed_input);
  }
  std::map<std::size_t, std::set<Millis>> task_lags;
  for (const auto& [node, lag] : entries) {
    task_lags[tasks.of(node)].insert(lag);
  }
  std::map<std::size_t, Millis> ends;
  for (const Input& input : graph.inputs) {
    ends[connected.of(input.source)] = input.time();
  }
  for (std::size_t index = 0; index < count; ++index) {
    timings[index].end = std::max(ends[connected.of(index)], graph.advances_to);
    if (const std::set<Millis>& lags = task_lags[tasks.of(index)]; lags.size() == 1) {
      timings[index].expiry_lag = *lags.begin();
    }
  }
  return timings;
}

}  // namespace weir::test::graphs
