#include "tests/streams_cases/window_defects.h"

#include "tests/streams_cases/functions.h"
#include "tests/streams_cases/values.h"
#include "tests/support/window_model.h"

#include <fmt/format.h>

#include <set>

namespace weir::streams_cases::window_defects {
namespace {

using window_model::Input;
using window_model::Kind;
using window_model::Rules;
using window_model::Suppression;
using window_model::Time;
using window_model::Update;
using window_model::Value;

Value model_value(const Json& value) {
  if (value.is_null()) {
    return std::nullopt;
  }
  return value.is_string() ? value.get<Text>() : value.dump();
}

Value add_value(const Json& params, const Value& aggregate, const Input& input) {
  const Text f = params.value("f", "cogroup");
  if (!aggregate.has_value()) {
    return input.value;
  }
  if (f == "cogroup") {
    return input.value == "X" ? Value()
                              : concat(*aggregate, input.topic + ":" + printed(input.value));
  }
  if (f.ends_with("concat")) {
    const bool deletes = params.contains("deleteOn") && input.value == params.value("deleteOn", "");
    return deletes ? Value() : concat(*aggregate, input.value);
  }
  const Long left = std::stoll(*aggregate);
  if (f == "count") {
    return std::to_string(left + 1);
  }
  const MaybeLong right =
      input.value.has_value() ? MaybeLong(std::stoll(*input.value)) : MaybeLong();
  if (f.ends_with("poly")) {
    return std::to_string(poly(left, right));
  }
  return std::to_string(f == "sum" ? left + right.value_or(0)
                                   : std::max(left, right.value_or(left)));
}

Value merge_values(const Json& params, const Value& aggregate, const Text& other) {
  const Text f = params.value("f", "concat");
  if (f.starts_with("reduce")) {
    return add_value(params, aggregate, {{}, other});
  }
  if (f == "concat") {
    return merge_texts(*aggregate, other);
  }
  const Long left = std::stoll(*aggregate);
  return std::to_string(f == "poly" ? merge_polys(left, std::stoll(other))
                                    : left + std::stoll(other));
}

Rules rules_of(const TopologyRow& row) {
  const Json& params = row.params;
  const Json& window = params.at("window");
  Rules rules;
  if (!window.contains("size")) {
    rules.kind = window.contains("gap") ? Kind::kSession : Kind::kSliding;
  }
  rules.size = window.value("size", window.value("gap", window.value("diff", Time{0})));
  rules.advance = window.value("advance", rules.size);
  rules.grace = window.value("grace", Time{0});
  rules.on_close = params.value("emit", "") == "close";
  if (params.contains("retention")) {
    rules.retention = params.at("retention").get<Time>();
  }
  if (const Text f = params.value("f", ""); !f.starts_with("reduce")) {
    rules.initial = f == "poly" ? "1" : "0";
  }
  rules.add = std::bind_front(add_value, params);
  rules.merge = std::bind_front(merge_values, params);
  rules.is_in_memory = params.value("store", "") == "memory";
  rules.is_cached = model_value(row.config.value("statestore.cache.max.bytes", Json(0))) != "0";
  return rules;
}

// What a record cache forwards: the last update of each window, unless it came and went.
std::vector<Update> through_cache(const std::vector<Update>& updates) {
  std::vector<Update> merged;
  for (Update update : updates) {
    const auto earlier = std::ranges::find(merged, update.window, &Update::window);
    if (earlier != merged.end()) {
      update.old_value = earlier->old_value;
      merged.erase(earlier);
    }
    update.seed.reset();
    merged.push_back(std::move(update));
  }
  std::erase_if(merged, [](const Update& update) { return !update.value && !update.old_value; });
  return merged;
}

// The models, connected as a case describes. Events contain only the aggregation's changelog.
class Pipeline {
 public:
  Pipeline(const Case& c, const Rules& rules)
      : case_(c),
        params_(c.topology->params),
        serde_(c.topology->out.at("out").value),
        store_(c.end.stores.has_value() ? c.end.stores->begin().key() : "agg-store"),
        rules_(rules),
        aggregation_(rules) {
    if (const Json suppress = params_.value("suppress", Json()); !suppress.is_null()) {
      suppression_.emplace(Suppression::Options{
          .is_final = suppress.at("kind") == "windowCloses",
          .delay = suppress.value("limit", rules.grace + (is_session() ? rules.size : 0)),
          .records_max = suppress.value("maxRecords", INT64_MAX),
          .bytes_max = suppress.value("maxBytes", INT64_MAX),
          .emits_early = suppress.value("full", "") == "emitEarly",
          .initial = is_session() ? "" : rules.initial.value_or("")});
    }
  }

  std::vector<Event> run() {
    std::vector<Event> events;
    for (Event event : case_.events) {
      if (!event.advance_ms.has_value() && event.input.at(3) >= 0) {
        play(static_cast<int>(events.size()), event);
      }
      events.push_back(std::move(event));
      if (events.back().throws) {
        break;
      }
    }
    return events;
  }

  void remove_expired_rows(Json& stores) const {
    std::erase_if(stores.at(store_).at("rows").get_ref<Json::array_t&>(), [&](const Json& row) {
      return aggregation_.is_expired(row.at(is_session() ? 2 : 1));
    });
  }
  Json stores() const {
    Json rows = Json::array();
    for (const Update& row : aggregation_.rows()) {
      rows.push_back(is_session()
                         ? Json{row.window.key, row.window.start, row.window.end, typed(row.value)}
                         : Json{row.window.key, row.window.start, typed(row.value), row.time});
    }
    return {{store_, {{"kind", is_session() ? "session" : "timestamped-window"}, {"rows", rows}}}};
  }

 private:
  bool is_session() const { return rules_.kind == Kind::kSession; }
  Json typed(const Value& value) const {
    if (!value.has_value()) {
      return nullptr;
    }
    return serde_ == "long" ? Json(std::stoll(*value)) : Json(*value);
  }
  Json headers_of(int input) const {
    const Json& record = case_.events.at(static_cast<std::size_t>(input)).input;
    const bool loses_headers = is_session() && !rules_.is_cached && !rules_.on_close;
    return loses_headers || record.size() <= 4 ? Json::array() : record[4];
  }

  void play(int index, Event& event) {
    const Json& record = event.input;
    Input input{model_value(record[1]), model_value(record[2]), record[3], record[0]};
    if (params_.value("group", "") == "first") {
      input.key = first_character(input.value);
      if (!input.key.has_value()) {
        return;
      }
    }
    const window_model::Effects effects = aggregation_.process(input);
    event.outputs = Json::array();
    event.dropped = effects.dropped;
    event.throws = rules_.has_kafka_defects && rules_.kind == Kind::kSliding && rules_.size == 0;
    log(effects.writes, event);
    for (Update update : rules_.is_cached ? through_cache(effects.results) : effects.results) {
      if (passes_filter(update)) {
        forward({.update = std::move(update), .input = index}, event);
      }
    }
  }

  bool passes_filter(Update& update) const {
    if (!params_.value("chainFilter", false)) {
      return true;
    }
    for (Value* value : {&update.value, &update.old_value, &update.seed}) {
      if (serde_ == "long" && value->has_value() && std::stoll(**value) % 2 != 0) {
        value->reset();
      }
    }
    return update.value.has_value() || update.old_value.has_value() || update.seed.has_value();
  }

  void forward(Suppression::Held next, Event& event) {
    constexpr std::int64_t kContextBytes = 28;  // two times, offset and partition
    next.fixed_bytes = kContextBytes + (is_session() ? 16 : 8) +
                       std::ssize(next.update.window.key + event.input[0].get<Text>());
    for (const Json& header : headers_of(next.input)) {
      next.fixed_bytes += std::ssize(header[0].get<Text>() + model_value(header[1]).value_or(""));
    }
    for (const auto& result :
         suppression_.has_value() ? suppression_->process(next) : std::vector{next}) {
      const window_model::Window& window = result.update.window;
      event.outputs.push_back({"out",
                               {{"key", window.key}, {"start", window.start}, {"end", window.end}},
                               typed(result.update.value),
                               result.update.time});
      if (const Json headers = headers_of(result.input); !headers.empty()) {
        event.outputs.back().push_back(headers);
      }
    }
    event.throws = event.throws || (suppression_.has_value() && suppression_->is_full());
  }

  void log(const std::vector<Update>& writes, Event& event) const {
    if (!case_.end.topics.has_value()) {
      return;
    }
    std::erase_if(event.internal.get_ref<Json::array_t&>(),
                  [](const Json& record) { return record[0].get<Text>().ends_with("-changelog"); });
    for (const Update& write : writes) {
      const window_model::Window& window = write.window;
      const Text times = is_session() ? fmt::format("{:016x}{:016x}", window.end, window.start)
                                      : fmt::format("{:016x}00000000", window.start);
      event.internal.push_back(
          {"app-" + store_ + "-changelog", hex_or_null(window.key).get<Text>() + times,
           hex_or_null(encode(typed(write.value), serde_).value()), write.time});
    }
  }

  const Case& case_;
  const Json& params_;
  Text serde_;
  Text store_;
  Rules rules_;
  window_model::Aggregation aggregation_;
  std::optional<Suppression> suppression_;
};

bool has_same_results(const Event& a, const Event& b) {
  return a.throws == b.throws && (a.throws || (a.outputs == b.outputs && a.dropped == b.dropped));
}

// A window that is written twice with the same value counts once.
bool has_same_effects(const Event& a, const Event& b) {
  return has_same_results(a, b) &&
         a.internal.get<std::set<Json>>() == b.internal.get<std::set<Json>>();
}

Text defect_of(const Rules& rules) {
  if (rules.kind == Kind::kSession) {
    return "Kafka's store hides sessions that can still be merged or have not been emitted";
  }
  if (rules.kind == Kind::kSliding && rules.size == 0) {
    return "Kafka fails on a time difference of 0";
  }
  return rules.on_close ? "Kafka loses or repeats windows before it emits them on close"
                        : "Kafka handles a sliding window twice";
}

void expect_events(std::vector<Event> events, Case& c) {
  c.events = std::move(events);
  c.ignores_suppress_changelog = true;
  c.end.dropped = 0;
  std::set<Json> topics;
  for (const Event& event : c.events) {
    c.end.dropped += event.dropped;
    for (const Json* records : {&event.outputs, &event.internal}) {
      for (const Json& record : *records) {
        topics.insert(record[0]);
      }
    }
  }
  if (c.end.topics.has_value()) {
    c.end.topics = Json(topics);
  }
}

void correct(Case& c) {
  Rules rules = rules_of(*c.topology);
  Pipeline correct_model(c, rules);
  rules.has_kafka_defects = true;
  Pipeline kafka_model(c, rules);
  const std::vector<Event> kafka = kafka_model.run();
  std::vector<Event> events = correct_model.run();
  if (c.end.stores.has_value()) {
    kafka_model.remove_expired_rows(*c.end.stores);
  }
  const bool is_affected = !std::ranges::equal(kafka, events, has_same_effects) ||
                           kafka_model.stores() != correct_model.stores();
  if (!is_affected || !std::ranges::equal(kafka, c.events, has_same_results)) {
    return;
  }
  c.difference = defect_of(rules);
  c.end.stores = events.back().throws ? std::nullopt : std::optional(correct_model.stores());
  expect_events(std::move(events), c);
}

}  // namespace
}  // namespace weir::streams_cases::window_defects

namespace weir::streams_cases {

Case without_window_defects(Case recorded) {
  const TopologyRow& row = *recorded.topology;
  const bool has_model = (row.op == "agg" || row.op == "cogroup") &&
                         row.params.contains("window") &&
                         row.params.at("window").at("kind") != "unlimited";
  if (has_model && recorded.difference.empty() && !recorded.events.empty()) {
    window_defects::correct(recorded);
  }
  return recorded;
}

}  // namespace weir::streams_cases
