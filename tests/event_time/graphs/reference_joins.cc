#include "tests/event_time/graphs/reference_steps.h"

#include <algorithm>
#include <array>
#include <utility>

namespace weir::test::graphs {
namespace {

const Row* pointer_to(const MaybeRow& row) {
  return row.has_value() ? &*row : nullptr;
}

bool keeps_unmatched(const Node& node, bool is_second) {
  return node.join == Join::kOuter || (node.join == Join::kLeft && !is_second);
}

MaybeRow joined_rows(const Node& node, const Row* left, const Row* right) {
  const bool exists = (left != nullptr && (right != nullptr || keeps_unmatched(node, false))) ||
                      (right != nullptr && keeps_unmatched(node, true));
  return exists ? paired(left, right, node.salt) : MaybeRow();
}

// Sets `certainty` if that depends on an unknown fraction. The end of kJoinUntil is a millisecond.
bool are_partners(const Node& node, const Event& a, const Event& b, Certainty& certainty) {
  if (a.is_second == b.is_second || node.op == Op::kJoinForever) {
    return a.is_second != b.is_second;
  }
  const Event& left = a.is_second ? b : a;
  const Event& right = a.is_second ? a : b;
  const Millis delay = right.time - left.time;
  const bool is_first = delay == -node.size;
  const bool is_last = delay == node.advance && node.op != Op::kJoinUntil;
  if ((is_first || is_last) && std::min(left.micros, right.micros) == Event::kUnknownMicros) {
    certainty = Certainty::kNothing;
  }
  return delay >= -node.size && delay <= node.advance &&
         (!is_first || right.micros >= left.micros) && (!is_last || right.micros <= left.micros);
}

// The pairs that one record completes have no defined order.
Event pair_of_events(const Node& node, const Event& later, const Event& earlier,
                     std::size_t number) {
  Event result = later;
  result.value = later.is_second ? paired(&*earlier.value, &*later.value, node.salt)
                                 : paired(&*later.value, &*earlier.value, node.salt);
  result.time = std::max(later.time, earlier.time);
  result.micros = later.micros == 0 && earlier.micros == 0 ? 0 : Event::kUnknownMicros;
  result.path = extend_path(later.path, std::to_string(number));
  return result;
}

Event unmatched_event(const Step& step, const Event& event, std::size_t number) {
  const Node& node = step.node;
  const Row row = event.is_second ? paired(nullptr, &*event.value, node.salt)
                                  : paired(&*event.value, nullptr, node.salt);
  const Millis reach = event.is_second ? node.size : node.advance;
  Event result = step.released(event.key, row, event.time + reach + node.grace + 1);
  // With a negative bound, the window can have closed before the record arrives.
  if (result.moment != kEndOfInput && result.moment <= event.moment) {
    result = event;
    result.value = row;
  }
  result.time = event.time;
  result.micros = event.micros == 0 ? 0 : Event::kUnknownMicros;
  result.path = extend_path(result.path, std::to_string(number));
  return result;
}

std::pair<Millis, int> exact_time_of(const Event& event) {
  return {event.time, event.micros};
}

// `events`: those of one key. Sets `is_certain` to false if another one could be the partner.
const Event* partner_as_of(const Event& left, const Events& events, bool& is_certain) {
  const Event* partner = nullptr;
  for (const Event& right : events) {
    if (right.is_second && exact_time_of(right) <= exact_time_of(left) &&
        (partner == nullptr || exact_time_of(right) >= exact_time_of(*partner))) {
      partner = &right;
    }
  }
  for (const Event& other : events) {
    const bool is_rival = partner != nullptr && other.is_second && are_tied(other, *partner) &&
                          exact_time_of(other) == exact_time_of(*partner);
    is_certain = is_certain && !is_rival && other.micros != Event::kUnknownMicros;
  }
  return partner;
}

// The newest version that is not later than `record`, among those that have arrived when it is joined.
const Event* version_for(const Event& record, const Events& events, const Node& node,
                         Certainty& certainty) {
  const Event* found = nullptr;
  for (const Event& version : events) {
    if (!version.is_second || version.time > record.time || version.moment > record.moment ||
        (found != nullptr && version.time < found->time)) {
      continue;
    }
    if ((version.moment == record.moment && node.grace == 0) ||
        (found != nullptr && version.time == found->time && are_tied(version, *found))) {
      certainty = Certainty::kNothing;
    }
    found = &version;
  }
  return found;
}

}  // namespace

Output join_streams(const Step& step) {
  Output output;
  for (const auto& [key, events] : by_key(step.events)) {
    std::vector<bool> is_matched(events.size());
    for (std::size_t later = 0; later < events.size(); ++later) {
      for (std::size_t earlier = 0; earlier < later; ++earlier) {
        if (are_partners(step.node, events[later], events[earlier], output.certainty)) {
          is_matched[later] = is_matched[earlier] = true;
          output.events.push_back(
              pair_of_events(step.node, events[later], events[earlier], output.events.size()));
        }
      }
    }
    for (std::size_t index = 0; index < events.size(); ++index) {
      if (!is_matched[index] && keeps_unmatched(step.node, events[index].is_second)) {
        output.events.push_back(unmatched_event(step, events[index], index));
      }
    }
  }
  return output;
}

Output join_as_of(const Step& step) {
  Output output;
  bool is_certain = true;
  for (const auto& [key, events] : by_key(step.events)) {
    Events sorted = events;
    std::ranges::stable_sort(sorted, {}, exact_time_of);
    std::erase_if(sorted, [](const Event& event) { return event.is_second; });
    for (const Event& left : sorted) {
      const Event* right = partner_as_of(left, events, is_certain);
      const MaybeRow row =
          joined_rows(step.node, &*left.value, right != nullptr ? &*right->value : nullptr);
      if (row.has_value()) {
        Event result = step.released(key, *row, left.time + step.node.grace + 1);
        result.time = left.time;
        result.micros = left.micros;
        result.lineage = {std::to_string(1000 + left.micros), key,
                          std::to_string(1'000'000 + output.events.size())};
        result.path = extend_path(left.path, std::to_string(result.path));
        output.events.push_back(std::move(result));
      }
    }
  }
  output.certainty = is_certain ? output.certainty : Certainty::kNothing;
  return output;
}

Output look_up_rows(const Step& step) {
  std::map<std::string, MaybeRow> table;
  std::map<std::string, Event> previous;
  Output output;
  for (const Event& event : step.events) {
    const Event before = std::exchange(previous[event.key], event);
    if (before.moment == event.moment && before.is_second != event.is_second) {
      output.certainty = Certainty::kNothing;
    }
    if (event.is_second) {
      table[event.key] = event.value;
    } else if (MaybeRow row = joined_rows(step.node, &*event.value, pointer_to(table[event.key]))) {
      output.events.emplace_back(event).value = std::move(row);
    }
  }
  return output;
}

Output look_up_versions(const Step& step) {
  Output output;
  for (const auto& [key, events] : by_key(step.events)) {
    for (Event event : events) {
      if (event.is_second) {
        continue;
      }
      if (step.node.grace > 0) {
        event.moment = step.moment_at(event.time + step.node.grace);
        event.path = extend_path(event.path, std::to_string(output.events.size()));
        event.micros = event.micros == 0 ? 0 : Event::kUnknownMicros;
      }
      const Event* version = version_for(event, events, step.node, output.certainty);
      event.value =
          joined_rows(step.node, &*event.value, version != nullptr ? &*version->value : nullptr);
      if (event.value.has_value()) {
        output.events.push_back(std::move(event));
      }
    }
  }
  return output;
}

Output join_tables(const Step& step) {
  std::map<std::string, std::array<MaybeRow, 2>> rows;
  Output output{.events = {}, .certainty = Certainty::kRows};
  for (const Event& event : step.events) {
    std::array<MaybeRow, 2>& sides = rows[event.key];
    sides.at(event.is_second ? 1 : 0) = event.value;
    output.events.emplace_back(event).value =
        joined_rows(step.node, pointer_to(sides[0]), pointer_to(sides[1]));
  }
  return output;
}

Output join_on_foreign_key(const Step& step) {
  std::array<Events, 2> sides;
  for (const Event& event : step.events) {
    sides.at(event.is_second ? 1 : 0).push_back(event);
  }
  std::map<std::string, Event> others = final_rows(sides[1]);
  Output output{.events = {}, .certainty = Certainty::kFinalRows};
  for (const auto& [key, event] : final_rows(sides[0])) {
    const MaybeRow& other = others[key_by(step.node.by, key, *event.value)].value;
    Event& result = output.events.emplace_back(event);
    result.value = joined_rows(step.node, &*event.value, pointer_to(other));
    result.time = step.timing.end;  // it is not compared
  }
  return output;
}

}  // namespace weir::test::graphs
