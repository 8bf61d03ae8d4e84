#include "tests/event_time/graphs/reference_steps.h"

#include <algorithm>
#include <numeric>
#include <set>
#include <utility>

namespace weir::test::graphs {
namespace {

Row with_global_row(const Node& node, const Row& row, bool& is_matched) {
  const std::vector<Row> rows = global_rows();
  const auto found = std::ranges::find(rows, row.shop, &Row::shop);
  is_matched = found != rows.end();
  return paired(&row, is_matched ? &*found : nullptr, node.salt);
}

std::vector<Row> rows_after(const Node& node, const Row& row) {
  const auto only_if = [](bool is_kept, const Row& kept) {
    return std::vector<Row>(is_kept ? 1 : 0, kept);
  };
  switch (node.op) {
    case Op::kFilter:
    case Op::kFilterNot:
      return only_if(passes(row, node.salt) == (node.op == Op::kFilter), row);
    case Op::kBranch:
      return only_if(branch_of(row) == node.salt % kBranches, row);
    case Op::kMapValues:
    case Op::kMap:
    case Op::kProcessValues:
      return {mapped(row, node.salt)};
    case Op::kFlatMapValues:
    case Op::kFlatMap:
      return expanded(row, node.salt);
    case Op::kGlobalJoin: {
      bool is_matched = false;
      const Row result = with_global_row(node, row, is_matched);
      return only_if(is_matched || node.join == Join::kLeft, result);
    }
    default:
      return {row};
  }
}

// The state and the timers of one key.
class KeyedFunction {
 public:
  KeyedFunction(const Step& step, std::string key, Events& results)
      : step_(step), key_(std::move(key)), results_(results) {}

  void receive(Event event) {
    const Node& node = step_.node;
    while (!timers_.empty() && is_due_before(*timers_.begin(), event)) {
      fire(nullptr);
    }
    is_certain_ = is_certain_ && !may_fire_before(event);
    // The timers of a processor follow only the operator's time.
    while (node.op != Op::kProcess && !timers_.empty() &&
           *timers_.begin() <= event.time - node.grace) {
      fire(&event);
    }
    state_ = mix(state_, event.value->n + (event.is_second ? 0 : node.salt));
    if (node.size > 0) {
      if (node.is_variant) {
        timers_.clear();
      }
      timers_.insert(event.time + node.size);
    }
    event.value = row_of(state_);
    event.micros = node.op == Op::kLanes ? 0 : event.micros;
    results_.push_back(std::move(event));
  }

  void finish() {
    while (!timers_.empty()) {
      fire(nullptr);
    }
  }

  bool is_certain() const { return is_certain_; }

 private:
  bool may_fire_before(const Event& event) const {
    return step_.node.op == Op::kProcess && event.moment == kEndOfInput && !timers_.empty() &&
           *timers_.begin() <= event.time &&
           *timers_.begin() + step_.timing.lag <= step_.timing.end;
  }

  // A timer precedes the records that are released in its millisecond, except at the end.
  bool is_due_before(Millis timer, const Event& event) const {
    const Moment due = step_.moment_at(timer + step_.node.grace);
    return due < event.moment ||
           (step_.node.op == Op::kProcess && due == event.moment && due != kEndOfInput);
  }

  void fire(const Event* cause) {
    const Millis time = timers_.extract(timers_.begin()).value();
    Event result =
        step_.released(key_, row_of(mix(std::exchange(state_, 0), time)), time + step_.node.grace);
    result.time = time;
    result.is_from_timer = true;
    if (cause != nullptr) {
      result.moment = cause->moment;
      result.path = cause->path;
      result.lineage = cause->lineage;
      result.due = cause->due;
    }
    results_.push_back(std::move(result));
  }

  const Step& step_;
  std::string key_;
  Events& results_;
  Number state_ = 0;
  std::set<Millis> timers_;
  bool is_certain_ = true;
};

auto exact_time(const Event& event) {
  return std::pair(event.time, event.micros);
}

// The result for `events[last]`, from the events of its key.
Row rolled(const Node& node, const Events& events, std::size_t last) {
  const auto micros = [](const Event& event) { return (1000 * event.time) + event.micros; };
  std::vector<Number> frame;
  for (std::size_t i = 0; i <= last; ++i) {
    if (node.is_variant ? static_cast<Millis>(last - i) < node.advance
                        : micros(events[last]) - micros(events[i]) < 1000 * node.advance) {
      frame.push_back(events[i].value->n);
    }
  }
  return row_of_frame(
      {.records = std::ssize(frame),
       .sum = std::accumulate(frame.begin(), frame.end(), Number{0}),
       .max = std::ranges::max(frame),
       .earliest = frame.front(),
       .previous = last == 0 ? std::nullopt : std::optional(events[last - 1].value->n)});
}

// It is uncertain if a record could be late.
Output roll_frames(const Step& step) {
  Output output;
  std::map<std::string, Events> keys;
  for (const Event& event : step.events) {
    Events& events = keys[event.key];
    if (event.micros == Event::kUnknownMicros ||
        (!events.empty() && exact_time(event) < exact_time(events.back()))) {
      output.certainty = Certainty::kNothing;
    }
    events.push_back(event);
    output.events.emplace_back(event).value = rolled(step.node, events, events.size() - 1);
  }
  output.certainty = has_tie_within_key(step.events) ? Certainty::kNothing : output.certainty;
  return output;
}

// Takes the second input out of the events, and adds its current values to those of the first.
// Returns whether their order is certain.
bool apply_broadcast(Events& events) {
  bool is_certain = true;
  std::map<std::string, Number> rules;
  Events records;
  for (const Event& event : events) {
    if (!event.is_second) {
      Row& row = records.emplace_back(event).value.value();
      for (const auto& [name, number] : rules) {
        row.n = mix(row.n, number);
      }
      continue;
    }
    is_certain = is_certain && std::ranges::none_of(events, [&](const Event& other) {
                   return are_tied(event, other) && (!other.is_second || other.key == event.key);
                 });
    rules[event.key] = event.value->n;
    if (!passes(*event.value, 0)) {
      rules.erase(event.key);
    }
  }
  events = std::move(records);
  return is_certain;
}

}  // namespace

Output transform_records(const Step& step) {
  const bool sets_key = step.node.op >= Op::kMap && step.node.op <= Op::kSelectKey;
  Output output;
  for (const Event& event : step.events) {
    char place = 0;
    for (const Row& row : rows_after(step.node, *event.value)) {
      Event& result = output.events.emplace_back(event);
      result.lineage.emplace_back(1, place++);
      result.key = sets_key ? key_by(step.node.by, event.key, row) : event.key;
      result.value = row;
    }
  }
  return output;
}

Output drop_duplicates(const Step& step) {
  std::map<std::pair<std::string, Number>, Events> received;
  std::map<std::pair<std::string, Number>, Millis> forwarded;
  Output output;
  for (const Event& event : step.events) {
    const std::pair id(event.key, step.node.is_variant ? id_of(*event.value) : 0);
    received[id].push_back(event);
    if (forwarded[id] <= event.time - step.node.size) {
      forwarded[id] = event.time;
      output.events.push_back(event);
    }
  }
  if (std::ranges::any_of(received, [](const auto& id) { return has_tie(id.second); })) {
    output.certainty = Certainty::kNothing;
  }
  return output;
}

Output call_keyed_function(const Step& step) {
  if (step.node.keying == Keying::kRolling) {
    return roll_frames(step);
  }
  std::map<std::string, KeyedFunction> keys;
  Output output;
  Events events = step.events;
  if (step.node.keying == Keying::kBroadcast && !apply_broadcast(events)) {
    output.certainty = Certainty::kNothing;
  }
  for (Event& event : events) {
    if (step.node.keying == Keying::kThreeInputs && event.is_second) {  // in two branches
      event.path = extend_path(event.path, std::to_string(event.key.back() % 2));
    }
    keys.try_emplace(event.key, step, event.key, output.events).first->second.receive(event);
  }
  for (auto& [key, function] : keys) {
    function.finish();
    output.certainty = function.is_certain() ? output.certainty : Certainty::kNothing;
  }
  output.certainty = has_tie_within_key(events) ? Certainty::kNothing : output.certainty;
  return output;
}

Output order_by_time(const Step& step) {
  Output output;
  for (auto& [key, events] : by_key(step.events)) {
    std::ranges::stable_sort(events, {}, exact_time);
    Number state = 0;
    for (const Event& event : events) {
      const auto is_rival = [&](const Event& other) {
        return exact_time(other) == exact_time(event) && are_tied(event, other);
      };
      if (event.micros == Event::kUnknownMicros || std::ranges::any_of(events, is_rival)) {
        output.certainty = Certainty::kNothing;
      }
      state = mix(state, event.value->n + step.node.salt);
      const Millis rounded_up = event.time + (event.micros > 0 ? 1 : 0);
      const Row row =
          step.node.keying == Keying::kRolling
              ? rolled(step.node, events, static_cast<std::size_t>(&event - events.data()))
              : row_of(state);
      Event result = step.released(key, row, rounded_up + step.node.grace);
      result.moment = std::max(result.moment, event.moment);
      result.lineage = {std::to_string(1000 + (event.micros > 0 ? event.micros : 1000)), key};
      result.time = event.time;
      result.micros = event.micros;
      output.events.push_back(std::move(result));
    }
  }
  return output;
}

}  // namespace weir::test::graphs
