#include "tests/event_time/graphs/events.h"

#include <algorithm>
#include <functional>
#include <set>
#include <tuple>

namespace weir::test::graphs {

Moment Step::moment_at(Millis time) const {
  return time + timing.lag > timing.end ? kEndOfInput : Moment{time + timing.lag};
}

Event Step::released(const std::string& key, const Row& row, Millis due) const {
  return {.key = key,
          .value = row,
          .moment = moment_at(due),
          .path = extend_path(static_cast<std::uint64_t>(node.salt), "released"),
          .lineage = {key},
          .due = due};
}

std::uint64_t extend_path(std::uint64_t path, const std::string& step) {
  return std::hash<std::string>()(std::to_string(path) + " " + step);
}

void sort_by_moment(Events& events) {
  std::ranges::stable_sort(events, {}, &Event::moment);
  std::map<std::pair<Moment, std::uint64_t>, std::vector<std::size_t>> places;
  for (std::size_t i = 0; i < events.size(); ++i) {
    places[{events[i].moment, events[i].path}].push_back(i);
  }
  for (const auto& [group, indexes] : places) {
    Events sorted;
    for (const std::size_t i : indexes) {
      sorted.push_back(events[i]);
    }
    // The end of the input releases one time after the other.
    std::ranges::stable_sort(sorted, {},
                             [](const Event& event) { return std::tie(event.due, event.lineage); });
    for (std::size_t i = 0; i < indexes.size(); ++i) {
      events[indexes[i]] = std::move(sorted[i]);
    }
  }
}

std::map<std::string, Events> by_key(const Events& events) {
  std::map<std::string, Events> keys;
  for (const Event& event : events) {
    keys[event.key].push_back(event);
  }
  return keys;
}

bool are_tied(const Event& a, const Event& b) {
  const bool are_equal = a.key == b.key && a.value == b.value && a.time == b.time &&
                         a.micros == b.micros && a.is_second == b.is_second;
  return a.moment == b.moment && a.path != b.path && !are_equal;
}

bool has_tie(const Events& events) {
  for (auto a = events.begin(); a != events.end(); ++a) {
    for (auto b = a + 1; b != events.end() && b->moment == a->moment; ++b) {
      if (are_tied(*a, *b)) {
        return true;
      }
    }
  }
  return false;
}

bool has_tie_within_key(const Events& events) {
  return std::ranges::any_of(by_key(events), [](const auto& key) { return has_tie(key.second); });
}

Row folded(const Node& node, const Events& events) {
  if (node.fold == Fold::kCount) {
    return row_of(std::ssize(events));
  }
  if (node.fold == Fold::kCountDistinct) {
    std::set<std::string> users;
    for (const Event& event : events) {
      users.insert(event.value->user);
    }
    return row_of(std::ssize(users));
  }
  MaybeRow result;
  for (const Event& event : events) {
    const Row row = event.is_second ? mapped(*event.value, node.salt) : *event.value;
    if (node.fold == Fold::kAggregate) {
      result = added(row, result.value_or(Row()), node.order);
    } else {
      result = result.has_value() ? reduced(*result, row, node.order) : row;
    }
  }
  return result.value();
}

// Only the scores are kept, so it does not matter which of two equal ones wins.
std::vector<Row> best_rows(const Events& events, Millis ranks) {
  std::multiset<Number, std::greater<>> scores;
  for (const Event& event : events) {
    scores.insert(event.value->n);
  }
  std::vector<Row> rows;
  for (auto score = scores.begin(); score != scores.end() && std::ssize(rows) < ranks; ++score) {
    rows.push_back(row_of(*score));
  }
  return rows;
}

}  // namespace weir::test::graphs
