#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

// A reference model of one partition of a windowed aggregation. It shares no code with the library
// and never forgets a row. With Rules::has_kafka_defects it reproduces Kafka Streams 4.3.1.

namespace weir::window_model {

using Time = std::int64_t;
using Value = std::optional<std::string>;  // numbers are decimal text

struct Window {
  Time end = 0;
  Time start = 0;
  std::string key;
  friend auto operator<=>(const Window&, const Window&) = default;
};

struct Input {
  Value key;
  Value value;
  Time time = 0;
  std::string topic = {};  // each has its own event time
};

struct Update {
  Window window;
  Value value;
  Time time = 0;
  Value old_value = {};
  Value seed = {};  // what the first value of a time window was computed from
  friend bool operator==(const Update&, const Update&) = default;
};

enum class Kind { kHopping, kSliding, kSession };

struct Rules {
  Kind kind = Kind::kHopping;
  Time size = 0;  // or the time difference, or the gap
  Time advance = 0;
  Time grace = 0;
  bool on_close = false;
  std::optional<Time> retention = {};
  Value initial = {};
  std::function<Value(const Value& aggregate, const Input& input)> add = {};
  std::function<Value(const Value& aggregate, const std::string& other)> merge = {};

  bool has_kafka_defects = false;
  bool is_in_memory = false;  // the defects depend on Kafka's store
  bool is_cached = false;

  Time retention_or_default() const {
    return retention.value_or(
        std::max<Time>(1, grace + size + (kind == Kind::kSliding ? std::max<Time>(1, size) : 0)));
  }
};

// What one input caused.
struct Effects {
  std::vector<Update> results;
  std::vector<Update> writes;
  std::uint64_t dropped = 0;
  bool is_late = false;
};

class Aggregation {
 public:
  explicit Aggregation(Rules rules) : rules_(std::move(rules)) {}

  Effects process(const Input& input) {
    if (!input.key.has_value() || (rules_.kind == Kind::kSliding && !input.value.has_value())) {
      return {{}, {}, 1};
    }
    input_ = input;
    effects_ = {{}, {}, 0, true};
    now_ = times_[input.topic] = std::max(times_[input.topic], input.time);
    if (rules_.kind == Kind::kHopping) {
      hop();
    } else if (rules_.kind == Kind::kSession) {
      merge_sessions();
    } else if (is_closed(window_at(input.time))) {
      ++effects_.dropped;
    } else {
      slide();
    }
    for (; !open_.empty() && is_closed(open_.begin()->first); open_.erase(open_.begin())) {
      const Update& result = open_.begin()->second;
      if (result.value.has_value() &&
          (!rules_.has_kafka_defects || kafka_emits(position(result.window)))) {
        effects_.results.push_back(result);
      }
    }
    return effects_;
  }

  // With Rules::on_close, the results that are still withheld.
  const std::map<Window, Update>& open() const { return open_; }
  // The rows within the retention period.
  std::vector<Update> rows() const {
    std::vector<Update> retained;
    for (const auto& [key, rows] : rows_) {
      for (const auto& [window, row] : rows) {
        if (!is_expired(position(window))) {
          retained.push_back(row);
        }
      }
    }
    return retained;
  }
  bool is_expired(Time position) const {
    return position <= newest_ - rules_.retention_or_default();
  }

 private:
  Window window_at(Time start) const { return {start + rules_.size, start, *input_.key}; }
  Time position(const Window& window) const {
    return rules_.kind == Kind::kSession ? window.end : window.start;
  }
  bool is_closed(const Window& window) const {
    const Time last = position(window) + rules_.size - (rules_.kind == Kind::kHopping ? 1 : 0);
    return last < now_ - rules_.grace;
  }

  bool is_visible(const Window& window) const {
    const Time at = position(window);
    if (rules_.kind != Kind::kSession) {
      const bool keeps_longer = rules_.has_kafka_defects && rules_.on_close && !rules_.is_in_memory;
      return !is_expired(at + (keeps_longer ? 1 : 0)) || (rules_.is_cached && times_.size() > 1);
    }
    if (rules_.has_kafka_defects) {
      return !is_expired(at) || (rules_.is_cached && !rules_.on_close);
    }
    return at >= std::max(now_, newest_) - rules_.retention_or_default() -
                     (rules_.on_close ? 0 : rules_.size);
  }

  // Kafka emits a closed window only while its store still returns it.
  bool kafka_emits(Time at) const {
    if (rules_.is_in_memory) {
      return !is_expired(at);
    }
    if (rules_.kind != Kind::kSession) {
      return (rules_.is_cached && rules_.kind == Kind::kHopping) || !is_expired(at + 1);
    }
    const Time segment = std::max<Time>(rules_.retention_or_default() / 2, 60'000);
    return at / segment >= (newest_ - rules_.retention_or_default()) / segment;
  }

  // The current key's rows that end at or after `end_min` and start at or before `start_max`.
  std::vector<Update> find(Time end_min, Time start_max) {
    std::vector<Update> found;
    const auto& rows = rows_[*input_.key];
    for (auto row = rows.lower_bound({end_min, -1, ""}); row != rows.end(); ++row) {
      if (row->first.start <= start_max && is_visible(row->first)) {
        found.push_back(row->second);
      }
    }
    return found;
  }
  std::optional<Update> row_at(Time start) {
    const std::vector<Update> found = find(start + rules_.size, start);
    return found.empty() ? std::nullopt : std::optional(found.front());
  }

  void write(Update update) {
    auto& rows = rows_[update.window.key];
    if (const auto old = rows.extract(update.window)) {
      update.old_value = old.mapped().value;
    }
    newest_ = std::max(newest_, position(update.window));
    if (rules_.has_kafka_defects && rules_.is_in_memory && is_expired(position(update.window))) {
      ++effects_.dropped;
    } else if (update.value.has_value()) {
      rows[update.window] = update;
    }
    const bool has_record_time = rules_.kind == Kind::kSession || !update.value.has_value();
    effects_.writes.push_back(
        {update.window, update.value, has_record_time ? input_.time : update.time});
    if (rules_.is_cached && rules_.kind != Kind::kSession) {
      update.time = effects_.writes.back().time;
    }
    if (rules_.is_cached && is_expired(position(update.window)) &&
        (rules_.has_kafka_defects || rules_.kind != Kind::kSession)) {
      update.old_value.reset();
    }
    if (rules_.on_close) {
      open_[update.window] = {update.window, update.value, update.time};
    } else {
      effects_.results.push_back(update);
    }
  }

  void add_to(Time start, const std::optional<Update>& base) {
    if (is_closed(window_at(start))) {
      ++effects_.dropped;
      return;
    }
    effects_.is_late = false;
    const Value seed = base.has_value() ? base->value : rules_.initial;
    write({window_at(start),
           rules_.add(seed, input_),
           std::max(input_.time, base.has_value() ? base->time : 0),
           {},
           seed});
  }

  void hop() {
    for (Time start = std::max<Time>(0, input_.time - rules_.size + 1); start <= input_.time;
         ++start) {
      if (start % rules_.advance == 0) {
        add_to(start, row_at(start));
      }
    }
  }

  void merge_sessions() {
    const std::vector<Update> found = find(input_.time - rules_.size, input_.time + rules_.size);
    Window merged{input_.time, input_.time, *input_.key};
    Value value = rules_.initial;
    for (const Update& row : found) {
      merged = {std::max(merged.end, row.window.end), std::min(merged.start, row.window.start),
                merged.key};
      value = rules_.merge(value, *row.value);
    }
    if (is_closed(merged)) {
      ++effects_.dropped;
      return;
    }
    effects_.is_late = false;
    for (const Update& row : found) {
      if (merged.start != merged.end) {
        write({row.window, std::nullopt, row.window.end});
      }
    }
    write({merged, rules_.add(value, input_), merged.end});
  }

  // Kafka goes by the last window before the left one, which misses late records once it is closed.
  static Time after_previous_record(std::vector<Update> earlier, Time left) {
    if (earlier.size() > 1 && earlier.back().window.start == left) {
      earlier.pop_back();
    }
    return earlier.empty() ? -1 : earlier.back().time + 1;
  }

  void slide() {
    const Time time = input_.time;
    const Time left = std::max<Time>(0, time - rules_.size);
    const std::vector<Update> nearby = find(time - rules_.size, time);
    const std::vector<Update> earlier = find(time - rules_.size, left);
    const std::optional<Update> before =
        earlier.empty() ? std::nullopt : std::optional(earlier.back());
    const bool has_left = row_at(left).has_value();
    const bool is_repeated = has_left && before->time >= time;
    const bool needs_right =
        !row_at(time + 1).has_value() && !nearby.empty() && nearby.back().time > time;
    const Time after_previous = is_repeated ? -1 : after_previous_record(earlier, left);
    const bool needs_previous = after_previous >= left + (rules_.has_kafka_defects ? 0 : 1) &&
                                !row_at(after_previous).has_value();

    // By the order in which Kafka Streams writes them.
    std::multimap<Time, std::pair<Time, std::optional<Update>>> steps;
    const bool is_early = time < rules_.size;
    for (const Update& row : find(left + rules_.size + 1, time)) {
      steps.insert({is_early ? 0 : -row.window.start, {row.window.start, row}});
    }
    if (needs_previous) {
      steps.insert({2, {after_previous, std::nullopt}});
    }
    steps.insert({has_left && !is_early ? 1 : 3,
                  {left, before.has_value() && before->time >= left ? before : std::nullopt}});
    if (needs_right && (is_early || !is_repeated)) {
      steps.insert({is_early ? 1 : 4, {time + 1, nearby.back()}});
    }
    for (const auto& [order, step] : steps) {
      slide_step(step.first, step.second);
    }
  }
  void slide_step(Time start, const std::optional<Update>& base) {
    if (start > input_.time) {
      write({window_at(start), base->value, base->time});
    } else {
      add_to(start, base);
    }
  }

  Rules rules_;
  std::map<std::string, std::map<Window, Update>> rows_;
  std::map<Window, Update> open_;
  std::map<std::string, Time> times_;
  Time now_ = 0;
  Time newest_ = -1;  // the highest position that was written
  Input input_;
  Effects effects_;
};

// A reference model of suppress(). An unwindowed key has the window [0, 0].
class Suppression {
 public:
  struct Options {
    bool is_final = false;
    Time delay = 0;
    std::int64_t records_max = INT64_MAX;
    std::int64_t bytes_max = INT64_MAX;
    bool emits_early = false;
    std::string initial = {};  // counts toward the size of a new key
  };
  struct Held {
    Update update;
    int input = -1;                // identifies the headers
    std::int64_t fixed_bytes = 0;  // the size without the values
    Value forwarded = {};
    Time since = 0;
  };

  explicit Suppression(Options options) : options_(std::move(options)) {}

  std::vector<Held> process(Held next) {
    const Window& window = next.update.window;
    next.forwarded = next.update.old_value;
    next.since = options_.is_final ? window.end : next.update.time;
    if (const auto earlier = held_.find(window); earlier != held_.end()) {
      next.forwarded = earlier->second.forwarded;
      next.since = earlier->second.since;
    }
    held_[window] = next;
    order_[{next.since, window.key, window.end, window.start}] = window;
    return advance(next.update.time);
  }

  std::vector<Held> advance(Time time) {
    now_ = std::max(now_, time);
    std::vector<Held> released;
    while (!order_.empty() && (std::get<0>(order_.begin()->first) <= now_ - options_.delay ||
                               (options_.emits_early && is_full()))) {
      Held first = std::move(held_.extract(order_.begin()->second).mapped());
      order_.erase(order_.begin());
      if (first.update.value.has_value() || !options_.is_final) {
        released.push_back(std::move(first));
      }
    }
    return released;
  }

  bool is_full() const {
    std::int64_t bytes = 0;
    for (const auto& [window, entry] : held_) {
      const Value old =
          entry.update.old_value == entry.forwarded ? Value() : entry.update.old_value;
      bytes += entry.fixed_bytes +
               std::ssize(entry.update.value.value_or("") +
                          entry.forwarded.value_or(options_.initial) + old.value_or(""));
    }
    return std::ssize(held_) > options_.records_max || bytes > options_.bytes_max;
  }

 private:
  Options options_;
  std::map<Window, Held> held_;
  std::map<std::tuple<Time, std::string, Time, Time>, Window> order_;
  Time now_ = -1;
};

}  // namespace weir::window_model
