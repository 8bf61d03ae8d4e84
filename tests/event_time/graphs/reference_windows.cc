#include "tests/event_time/graphs/reference_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

namespace weir::test::graphs {
namespace {

// The first and the last millisecond of a window.
using Bounds = std::pair<Millis, Millis>;

// `events`: those of one key. Some of the windows may be empty.
std::set<Bounds> windows_over(const Node& node, const Events& events) {
  std::set<Millis> times;
  for (const Event& event : events) {
    times.insert(event.time);
  }
  std::set<Bounds> windows;
  for (const Millis time : times) {
    if (node.window == Window::kUnlimited) {
      windows.emplace(0, INT64_MAX);
    } else if (node.window == Window::kSliding) {
      windows.insert({{time - node.size, time}, {time + 1, time + 1 + node.size}});
    } else if (node.window == Window::kSession) {
      const bool extends = !windows.empty() && time - windows.rbegin()->second <= node.size;
      windows.emplace(extends ? windows.extract(*windows.rbegin()).value().first : time, time);
    } else {
      for (Millis start = time - (time % node.advance); start + node.size > time;
           start -= node.advance) {
        windows.emplace(start, start + node.size - 1);
      }
    }
  }
  return windows;
}

Millis latest_time(const Events& events) {
  return std::ranges::max(events, {}, &Event::time).time;
}

Event closed_window(const Step& step, const std::string& key, Bounds bounds, const Events& events) {
  const Node& node = step.node;
  const Millis gap = node.window == Window::kSession ? node.size : 0;
  Event result = step.released(key, Row(), bounds.second + gap + node.grace + 1);
  result.time = node.emission == Emission::kAtWindowEnd ? bounds.second : latest_time(events);
  if (node.window == Window::kSession && node.emission != Emission::kSuppressed) {
    result.lineage = {fmt::format("{:020}", bounds.first), key};
  }
  return result;
}

void add_ranks(Event result, const std::vector<Row>& rows, Millis start, Events& results) {
  for (Number rank = 1; rank <= std::ssize(rows); ++rank) {
    result.value = tagged(rows[static_cast<std::size_t>(rank - 1)], start + rank);
    results.emplace_back(result).lineage.push_back(std::to_string(rank));
  }
}

void add_updates(const Node& node, Millis start, const Events& events, Events& results) {
  Events so_far;
  for (Event event : events) {
    so_far.push_back(event);
    event.value = tagged(folded(node, so_far), start);
    event.time = latest_time(so_far);
    event.micros = 0;
    event.path = extend_path(event.path, std::to_string(start));
    results.push_back(std::move(event));
  }
}

void add_window(const Step& step, const std::string& key, Bounds bounds, const Events& events,
                Output& output) {
  const Node& node = step.node;
  const auto [start, last] = bounds;
  const bool needs_order = node.order == Order::kMatters || node.emission == Emission::kEveryUpdate;
  if (needs_order && has_tie(events)) {
    output.certainty = Certainty::kNothing;
  }
  if (node.emission == Emission::kEveryUpdate) {
    add_updates(node, start, events, output.events);
  } else if (node.emission == Emission::kCached) {
    const std::string end = node.window == Window::kSession ? fmt::format("-{}", last) : "";
    // The row counts from the moment at which it is final.
    const Moment moment = node.window == Window::kUnlimited
                              ? kEndOfInput
                              : closed_window(step, key, bounds, events).moment;
    output.events.push_back({fmt::format("{}@{}{}", key, start, end), folded(node, events),
                             latest_time(events), 0, moment});
  } else if (node.op == Op::kWindowTop) {
    add_ranks(closed_window(step, key, bounds, events), best_rows(events, 2), start, output.events);
  } else {
    const Row row = folded(node, events);
    output.events.emplace_back(closed_window(step, key, bounds, events)).value =
        node.op == Op::kTopPerWindow ? row : tagged(row, start);
  }
}

// The results of a window all have its last millisecond as their time.
Events best_of_each_window(const Step& step, const Events& results) {
  std::map<Millis, Events> windows;
  for (const Event& result : results) {
    windows[result.time].push_back(result);
  }
  Events ranks;
  for (const auto& [last, events] : windows) {
    const Millis start = last + 1 - step.node.size;
    // Each window is ranked in the partition of its start.
    Event result = step.released("all", Row(), last + step.node.grace + 2);
    result.time = last;
    result.path = extend_path(result.path, std::to_string(start));
    add_ranks(result, best_rows(events, 2), start, ranks);
  }
  return ranks;
}

}  // namespace

Output aggregate_windows(const Step& step) {
  const Node& node = step.node;
  Output output;
  Events received = step.events;
  for (Event& event : received) {
    event.key = node.op == Op::kWindowOfAll ? "all" : event.key;
  }
  for (const auto& [key, events] : by_key(received)) {
    for (const Bounds& bounds : windows_over(node, events)) {
      Events inside;
      std::ranges::copy_if(events, std::back_inserter(inside), [&bounds](const Event& event) {
        return event.time >= bounds.first && event.time <= bounds.second;
      });
      if (!inside.empty()) {
        add_window(step, key, bounds, inside, output);
      }
    }
  }
  if (node.op == Op::kTopPerWindow) {
    output.events = best_of_each_window(step, output.events);
  }
  if (node.is_table()) {
    output.certainty = std::min(output.certainty, Certainty::kFinalRows);
  }
  return output;
}

}  // namespace weir::test::graphs
