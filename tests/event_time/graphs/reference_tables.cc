#include "tests/event_time/graphs/reference_steps.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <utility>

namespace weir::test::graphs {
namespace {

// `events`: those since the row was created.
Event updated_row(const Node& node, const Events& events) {
  Event update = events.back();
  update.micros = 0;
  if (node.deletes_rows()) {
    update.value = mapped_or_deleted(*update.value, node.salt);
  } else if (node.op != Op::kToTable && node.op != Op::kTableSource) {
    update.value = folded(node, events);
    update.time = std::ranges::max(events, {}, &Event::time).time;
  }
  return update;
}

// The row of one key.
class TableRow {
 public:
  TableRow(const Step& step, Output& output) : step_(step), output_(output) {}

  void receive(const Event& event) {
    expire_before(event.moment);
    events_.push_back(event);
    row_ = updated_row(step_.node, events_);
    output_.events.push_back(row_);
  }

  void expire_before(Moment moment) {
    const Millis ttl = step_.node.ttl;
    if (ttl == 0 || !row_.value.has_value()) {
      return;
    }
    const Millis due = row_.time + ttl + step_.timing.expiry_lag.value_or(0);
    const Millis end = step_.timing.end;
    const bool was_overdue = due <= end && Moment{due} < row_.moment;
    // A result that is released in the same millisecond comes first only within one task.
    const bool is_tied = Moment{due} == moment;
    if (!step_.timing.expiry_lag.has_value() || was_overdue || is_tied) {
      output_.certainty = Certainty::kNothing;
    }
    if (due <= end && Moment{due} <= moment) {
      row_ = {row_.key, std::nullopt, row_.time + ttl, 0, std::max(Moment{due}, row_.moment)};
      output_.events.push_back(row_);
      events_.clear();
    }
  }

 private:
  const Step& step_;
  Output& output_;
  Events events_;
  Event row_;
};

Row regrouped_row(const Node& node, const Events& rows) {
  if (node.fold != Fold::kReduce) {
    return folded(node, rows);
  }
  Number sum = 0;
  for (const Event& row : rows) {
    sum += row.value->n + 1;
  }
  return row_of(sum);
}

}  // namespace

std::map<std::string, Event> final_rows(const Events& updates) {
  std::map<std::string, Event> rows;
  for (const Event& update : updates) {
    rows[update.key] = update;
  }
  std::erase_if(rows, [](const auto& row) { return !row.second.value.has_value(); });
  return rows;
}

Output update_rows(const Step& step) {
  Output output;
  if (has_tie_within_key(step.events)) {
    output.certainty = step.node.order == Order::kMatters ? Certainty::kNothing : Certainty::kRows;
  }
  std::map<std::string, TableRow> rows;
  for (const Event& event : step.events) {
    rows.try_emplace(event.key, step, output).first->second.receive(event);
  }
  for (auto& [key, row] : rows) {
    row.expire_before(kEndOfInput);
  }
  return output;
}

Output limit_keys(const Step& step) {
  std::map<std::string, Events> rows;
  std::vector<std::string> recent;  // the least recently updated key first
  Output output;
  for (const Event& event : step.events) {
    rows[event.key].push_back(event);
    output.events.push_back(updated_row(step.node, rows[event.key]));
    std::erase(recent, event.key);
    recent.push_back(event.key);
    if (std::ssize(recent) > step.node.size) {
      rows.erase(recent.front());
      recent.erase(recent.begin());
    }
  }
  output.certainty = has_tie(step.events) ? Certainty::kNothing : output.certainty;
  return output;
}

Output derive_rows(const Step& step) {
  const Node& node = step.node;
  Output output{step.events};
  for (Event& event : output.events) {
    if (event.value.has_value() && node.op == Op::kTableMap) {
      event.value = mapped(*event.value, node.salt);
    } else if (event.value.has_value() &&
               passes(*event.value, node.salt) != (node.op == Op::kTableFilter)) {
      event.value.reset();
    }
  }
  return output;
}

Output stream_changes(const Step& step, const Node& table) {
  std::map<std::string, MaybeRow> rows;
  Output output;
  for (const Event& event : step.events) {
    const bool is_change = std::exchange(rows[event.key], event.value) != event.value;
    if ((is_change || step.node.op == Op::kToStream) &&
        (event.value.has_value() || table.shows_tombstones())) {
      output.events.emplace_back(event).value = event.value.value_or(deleted_row());
    }
  }
  return output;
}

Output suppress_updates(const Step& step) {
  Output output{.events = {}, .is_behind_suppress = true};
  for (const auto& [key, updates] : by_key(step.events)) {
    bool has_row = false;
    for (auto first = updates.begin(); first != updates.end();) {
      Event result = step.released(key, Row(), first->time + step.node.size);
      bool is_held = false;
      do {
        // A table may omit the tombstone of a row that it does not have.
        if (!std::exchange(has_row, first->value.has_value()) && !has_row) {
          output.certainty = Certainty::kFinalRows;
        }
        // A result that is released in the same millisecond comes first only within one task.
        if (std::exchange(is_held, true) && first->moment == result.moment &&
            result.moment != kEndOfInput) {
          output.certainty = Certainty::kFinalRows;
        }
        result.value = first->value;
        result.time = first->time;
        result.moment = std::max(result.moment, first->moment);
      } while (++first != updates.end() && first->moment <= result.moment);
      output.events.push_back(std::move(result));
    }
  }
  return output;
}

Output regroup_rows(const Step& step) {
  const Node& node = step.node;
  std::map<std::string, std::map<std::string, Event>> groups;
  std::map<std::string, MaybeRow> rows;
  Output output{.events = {}, .certainty = Certainty::kRows};
  for (const Event& event : step.events) {
    const MaybeRow old = std::exchange(rows[event.key], event.value);
    for (const MaybeRow* row : {&old, &event.value}) {
      if (!row->has_value()) {
        continue;
      }
      const std::string group = key_by(node.by, event.key, **row);
      if (row == &old) {
        groups[group].erase(event.key);
      } else {
        groups[group][event.key] = event;
      }
      Events members;
      for (const auto& [key, member] : groups[group]) {
        members.push_back(member);
      }
      Event& result = output.events.emplace_back(event);
      result.key = group;
      result.value = members.empty() ? MaybeRow() : regrouped_row(node, members);
    }
  }
  return output;
}

Output rank_rows(const Step& step) {
  const Node& node = step.node;
  Events candidates = node.op == Op::kTop ? step.events : Events();
  if (node.op != Op::kTop) {
    for (const auto& [key, row] : final_rows(step.events)) {
      candidates.emplace_back(row).key =
          node.op == Op::kGroupTop ? key_by(node.by, key, *row.value) : "";
    }
  }
  Output output{.events = {}, .certainty = Certainty::kFinalRows};
  for (const auto& [group, events] : by_key(candidates)) {
    int rank = 0;
    for (const Row& row : best_rows(events, node.size)) {
      output.events.push_back({fmt::format("{}#{}", group, ++rank), row, step.timing.end});
    }
  }
  return output;
}

}  // namespace weir::test::graphs
