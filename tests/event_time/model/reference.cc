#include "tests/event_time/model/reference.h"

#include <weir/runtime/murmur2.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <numeric>
#include <optional>
#include <set>
#include <span>
#include <tuple>
#include <utility>

namespace weir::test::event_time {
namespace {

struct Event {
  std::string key;
  std::int64_t value = 0;
  Timestamp time = 0;
  std::size_t rank = 0;  // the position of the input that caused it, in the merged input
  bool is_side = false;
  std::string window = {};  // the key with its window
};
using Events = std::vector<Event>;

// Each partition keeps its order, so a record is merged by the highest timestamp up to it. Inputs
// that are looked up go first on ties, and then the lower partition.
std::map<std::size_t, Events> merge_inputs(const Scenario& scenario) {
  std::map<std::pair<std::size_t, PartitionId>, Timestamp> highest;
  std::set<std::tuple<Timestamp, bool, std::size_t, PartitionId, std::size_t>> order;
  for (const Input& input : scenario.inputs) {
    const PartitionId partition = partition_for_key(input.key, scenario.partitions_of(input.topic));
    Timestamp& time = highest[{input.topic, partition}];
    const Step reader = input.topic == 0 ? Step() : scenario.steps[input.topic - 1];
    time = reader.loads_first ? 0 : std::max(time, input.time);
    order.emplace(time, !reader.looks_up_side(), input.topic, partition, order.size());
  }
  std::map<std::size_t, Events> topics;
  std::size_t rank = 0;
  for (const auto& place : order) {
    const Input& input = scenario.inputs[std::get<4>(place)];
    topics[input.topic].push_back({input.key, input.value, input.time, rank++});
  }
  return topics;
}

// The events that one input caused are ordered by the partition that writes them.
Events rekeyed(Events events, std::int32_t writers, std::size_t number, const Step& step) {
  std::ranges::stable_sort(events, {}, [writers](const Event& event) {
    return std::pair(event.rank, partition_for_key(event.key, writers));
  });
  for (Event& event : events) {
    event.key = new_key(event.value, number, step.keys);
  }
  return events;
}

Events merged(const Events& main, Events side) {
  for (Event& event : side) {
    event.is_side = true;
  }
  Events all;
  std::ranges::merge(main, side, std::back_inserter(all), {}, &Event::rank, &Event::rank);
  return all;
}

// The highest timestamp that an operator has received in each partition.
class OperatorTimes {
 public:
  explicit OperatorTimes(const Step& step) : partitions_(step.partitions) {}
  Timestamp advance(const Event& event) {
    Timestamp& time = times_[partition_for_key(event.key, partitions_)];
    return time = std::max(time, event.time);
  }

 private:
  std::int32_t partitions_;
  std::map<PartitionId, Timestamp> times_;
};

using Windows = std::map<std::string, Event>;

void add_to_window(Windows& windows, const std::string& window, const Event& event,
                   const Step& step) {
  Event& result = windows[window];
  result.key = event.key;
  result.window = window;
  result.value =
      step.multiplier == 0 ? result.value + 1 : combine(result.value, event.value, step.multiplier);
  result.time = std::max(result.time, event.time);
}

// `input_times`: by rank, the time of all inputs; empty if the window keeps that of its partition.
Windows aligned_windows(const Events& events, const Step& step,
                        const std::vector<Timestamp>& input_times) {
  Windows windows;
  OperatorTimes times(step);
  for (const Event& event : events) {
    if (step.window == Window::kUnlimited) {
      add_to_window(windows, window_key(event.key, 0), event, step);
      continue;
    }
    const Timestamp now = input_times.empty() ? times.advance(event) : input_times[event.rank];
    for (Timestamp start = event.time - (event.time % step.advance); start + step.size > event.time;
         start -= step.advance) {
      if (!step.may_be_late || now < start + step.size + step.grace) {
        add_to_window(windows, window_key(event.key, start), event, step);
      }
    }
  }
  return windows;
}

// A sliding window ends at each record and begins just after it. A session ends before each gap.
Windows windows_of_records(Events events, const Step& step) {
  std::ranges::stable_sort(events, {}, &Event::time);
  std::map<std::string, std::map<Timestamp, Timestamp>> ends;  // by key and start
  for (const Event& event : events) {
    std::map<Timestamp, Timestamp>& own = ends[event.key];
    if (step.window == Window::kSliding) {
      own[event.time - step.size] = event.time;
      own[event.time + 1] = event.time + 1 + step.size;
    } else if (!own.empty() && event.time - own.rbegin()->second <= step.size) {
      own.rbegin()->second = event.time;
    } else {
      own[event.time] = event.time;
    }
  }
  Windows windows;
  for (const Event& event : events) {
    for (const auto& [start, end] : ends[event.key]) {
      if (start <= event.time && event.time <= end) {
        const bool is_session = step.window == Window::kSession;
        add_to_window(windows, window_key(event.key, start, is_session ? end : kNoTimestamp), event,
                      step);
      }
    }
  }
  return windows;
}

Events windowed(const Events& events, const Step& step, const std::vector<Timestamp>& input_times) {
  Events results;
  for (const auto& [window, result] : step.is_aligned() ? aligned_windows(events, step, input_times)
                                                        : windows_of_records(events, step)) {
    results.push_back(result);
  }
  return results;
}

Events folded(Events events, std::optional<std::int64_t> ttl,
              std::int64_t multiplier = kOrderSensitive) {
  std::map<std::string, Event> rows;
  for (Event& event : events) {
    Event& row = rows[event.key];
    if (ttl.has_value() && event.time >= row.time + *ttl) {
      row = {};
    }
    event.value = combine(row.value, event.value, multiplier);
    event.time = std::max(row.time, event.time);
    row = event;
  }
  return events;
}

// Requires: the events are in the order of their timestamps.
Events silences(const Events& events, const Step& step) {
  std::map<std::string, Event> timers;
  Events results;
  for (const Event& event : events) {
    Event& timer = timers[event.key];
    if (!timer.key.empty() && event.time >= timer.time + step.grace) {
      results.push_back(std::exchange(timer, {}));
    }
    timer = {event.key, combine(timer.value, event.value, kOrderSensitive), event.time + step.size};
  }
  for (const auto& [key, timer] : timers) {
    results.push_back(timer);
  }
  return results;
}

Events in_time_order(Events events, const Step& step) {
  std::ranges::stable_sort(events, {}, &Event::time);
  return step.multiplier == kOrderSensitive ? folded(events, std::nullopt) : events;
}

// Requires: the events are in the order of their timestamps.
Events throttled(const Events& updates, const Step& step) {
  std::map<std::string, std::pair<Timestamp, Event>> held;  // since when, and the latest update
  Events results;
  for (const Event& update : updates) {
    auto& [since, latest] = held.try_emplace(update.key, update.time, update).first->second;
    if (since + step.size <= update.time) {
      results.push_back(latest);
      since = update.time;
    }
    latest = update;
  }
  for (const auto& [key, entry] : held) {
    results.push_back(entry.second);
  }
  return results;
}

Events distinct_events(const Events& events, const Step& step) {
  std::map<std::pair<std::string, std::int64_t>, Timestamp> forwarded;
  OperatorTimes times(step);
  Events results;
  for (const Event& event : events) {
    Timestamp& last = forwarded[{event.key, identity_of(event.value)}];
    if (times.advance(event) >= last + step.size) {
      last = event.time;
      results.push_back(event);
    }
  }
  return results;
}

void add_unmatched(const Events& all, const std::vector<bool>& is_matched, const Step& step,
                   Events& results) {
  for (std::size_t index = 0; index < all.size(); ++index) {
    const Event& event = all[index];
    const bool is_outer = step.op == Op::kOuterJoin || (step.op == Op::kLeftJoin && !event.is_side);
    if (is_outer && !is_matched[index]) {
      results.push_back(
          {event.key,
           event.is_side ? pair_of(nullptr, &event.value) : pair_of(&event.value, nullptr),
           event.time});
    }
  }
}

Events streams_joined(const Events& all, const Step& step) {
  Events results;
  std::vector<bool> is_matched(all.size());
  std::map<std::string, std::vector<std::size_t>> arrived;
  for (std::size_t index = 0; index < all.size(); ++index) {
    const Event& event = all[index];
    for (const std::size_t earlier : arrived[event.key]) {
      const Event& left = event.is_side ? all[earlier] : event;
      const Event& right = event.is_side ? event : all[earlier];
      if (left.is_side != right.is_side && right.time >= left.time - step.size &&
          right.time <= left.time + step.advance) {
        is_matched[index] = is_matched[earlier] = true;
        results.push_back({event.key, pair_of(&left.value, &right.value),
                           std::max(left.time, right.time), event.rank});
      }
    }
    arrived[event.key].push_back(index);
  }
  add_unmatched(all, is_matched, step, results);
  return results;
}

Events table_joined(const Events& all) {
  std::map<std::string, const std::int64_t*> table;
  Events results;
  for (const Event& event : all) {
    if (event.is_side) {
      table[event.key] = event.value == kDeleted ? nullptr : &event.value;
    } else {
      results.push_back(
          {event.key, pair_of(&event.value, table[event.key]), event.time, event.rank});
    }
  }
  return results;
}

// Lanes that read their topic directly fold the values of each key.
Events through_lanes(Events events, const Step& step) {
  std::map<std::string, std::int64_t> states;
  for (Event& event : events) {
    event.value = combine(states[event.key], event.value, kOrderSensitive);
    states[event.key] = step.rekey == Rekey::kNone ? event.value : 0;
  }
  return events;
}

// Final results after a repartition follow all inputs, unless tables or lanes precede them.
std::vector<Timestamp> input_times_at(const Scenario& scenario, std::size_t index) {
  const auto steps = std::span(scenario.steps).first(index + 1);
  const auto repartitions = [](const Step& step) {
    return step.rekey != Rekey::kNone || step.rekeys_side();
  };
  const auto keeps_time = [](const Step& step) {
    return step.op == Op::kDistinct || step.op == Op::kMerge || step.op == Op::kInnerJoin;
  };
  if (steps.back().emission == Emission::kOnUpdate || std::ranges::none_of(steps, repartitions) ||
      !std::ranges::all_of(steps.first(index), keeps_time)) {
    return {};
  }
  std::vector<Timestamp> times(scenario.inputs.size());
  for (const auto& [topic, events] : merge_inputs(scenario)) {
    for (const Event& event : events) {
      times[event.rank] = event.time;
    }
  }
  std::partial_sum(times.begin(), times.end(), times.begin(), std::ranges::max);
  return times;
}

Events apply_step(const Step& step, const Events& events, const Events& side,
                  const std::vector<Timestamp>& input_times) {
  switch (step.op) {
    case Op::kWindow:
      return windowed(events, step, input_times);
    case Op::kFold:
      return folded(events, std::nullopt);
    case Op::kTtl:
      return folded(events, step.size);
    case Op::kThrottle:
      return throttled(folded(events, std::nullopt), step);
    case Op::kDistinct:
      return distinct_events(events, step);
    case Op::kMerge:
      return merged(events, side);
    case Op::kTimers:
      return silences(events, step);
    case Op::kInTimeOrder:
      return in_time_order(events, step);
    case Op::kSum:
      return folded(events, std::nullopt, 1);
    case Op::kConnect:
    case Op::kTableJoin:
      return table_joined(merged(events, side));
    case Op::kLanes:
      return through_lanes(events, step);
    default:
      return streams_joined(merged(events, side), step);
  }
}

}  // namespace

Results serial_results(const Scenario& scenario) {
  std::map<std::size_t, Events> topics = merge_inputs(scenario);
  Results results(scenario.steps.size());
  Events events = topics[0];
  std::int32_t partitions = scenario.partitions;
  for (std::size_t index = 0; index < results.size() && scenario.steps[index].is_specified;
       ++index) {
    const Step& step = scenario.steps[index];
    const std::size_t number = index + 1;
    if (step.rekey != Rekey::kNone) {
      events = rekeyed(std::move(events), partitions, number, step);
    }
    partitions = step.partitions;
    Events side = topics[step.side >= Side::kRekeyedSource ? 0 : number];
    if (step.rekeys_side()) {
      side = rekeyed(std::move(side), 1, number + kSideSalt, step);
    }
    events = apply_step(step, events, side, input_times_at(scenario, index));
    for (Event& event : events) {
      results[index].push_back(
          {event.time, event.window.empty() ? event.key : event.window, event.value});
      event.window.clear();
      event.is_side = false;
    }
  }
  return results;
}

}  // namespace weir::test::event_time
