#include "tests/event_time/model/topology.h"

#include <weir/operators/stream_builder.h>
#include <weir/operators/suppressed.h>

#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <utility>

namespace weir::test::event_time {
namespace {

using Millis = std::chrono::milliseconds;
using Number = std::int64_t;
using Numbers = Stream<std::string, Number>;
using NumberTopic = Topic<std::string, Number>;
using NumberStore = KvStore<std::string, Number>;
using NumberRecord = Record<std::string, Number>;
using KeyedNumbers = Keyed<std::string, Number, Number>;
using Pair = std::pair<std::string, Number>;

struct Combine {
  Number multiplier = kOrderSensitive;
  Number operator()(Number earlier, Number later) const {
    return combine(earlier, later, multiplier);
  }
};

// Some records are retried, so that other keys overtake them.
struct FoldInLane {
  bool has_state = true;
  std::string key_prefix = {};

  Outcome operator()(const NumberRecord& record,
                     LaneContext<std::string, Number, Number>& lane) const {
    if (record.value % 40 == 0 && lane.attempt().attempt == 1) {
      return Outcome::retry({Errc::kTimedOut, "the first attempt fails"});
    }
    const Number value = combine(lane.state().value_or(0), record.value, kOrderSensitive);
    lane.state() = has_state ? value : 0;
    lane.forward({.key = key_prefix + record.key, .value = value});
    return Outcome::ok();
  }
};

// The other operators derive the names of several stores from their own.
bool is_renamed(const Step& step) {
  return step.op <= Op::kThrottle || step.op == Op::kSum || step.op == Op::kLanes;
}

std::string step_name(const Step& step, std::size_t number, const Program& program) {
  return fmt::format("{}{}", program.has_new_names && is_renamed(step) ? "renamed" : "step",
                     number);
}

TimeWindows time_windows(const Step& step) {
  const Grace grace{Millis(step.grace)};
  switch (step.window) {
    case Window::kHopping:
      return TimeWindows::hopping(Millis(step.size), Millis(step.advance), grace);
    case Window::kCalendar:
      return TimeWindows::calendar(CalendarUnit::kDay, "UTC", grace);
    case Window::kUnlimited:
      return TimeWindows::unlimited(0);
    case Window::kSliding:
      return TimeWindows::sliding(Millis(step.size), grace);
    default:
      return TimeWindows::tumbling(Millis(step.size), grace);
  }
}

Numbers read_numbers(StreamBuilder& builder, NumberTopic topic, const Program& program) {
  return program.time_of ? builder.from(topic, program.time_of) : builder.from(topic);
}

// Adds one step to the builder.
class StepBuilder {
 public:
  StepBuilder(const Scenario& scenario, const Program& program, std::size_t number,
              StreamBuilder& builder, const Numbers& source)
      : scenario_(scenario),
        program_(program),
        number_(number),
        step_(scenario.steps[number - 1]),
        name_(NumberStore::named(step_name(step_, number, program)).name),
        builder_(builder),
        source_(source) {}

  Numbers add(Numbers previous) {
    if (program_.has_filters) {
      previous = previous.filter([](Number /*value*/) { return true; });
    }
    const Numbers input =
        step_.rekey == Rekey::kNone ? previous : rekey(previous, number_, step_.rekey);
    Numbers output = apply(input);
    write_results(output, "");
    if (step_.op == Op::kLanes && program_.shares_lanes_input) {
      write_results(input, kCopyPrefix);
    }
    return output;
  }

 private:
  void write_results(const Numbers& stream, const char* prefix) const {
    const bool changes = program_.changes_results && number_ == scenario_.steps.size();
    stream
        .map([number = number_, prefix, changes](const std::string& key, Number value) {
          return Pair(fmt::format("{} {}{}", number, prefix, key),
                      changes ? changed_result(value) : value);
        })
        .to(NumberTopic::named(scenario_.results_topic()));
  }

  Numbers rekey(const Numbers& stream, std::size_t salt, Rekey how) const {
    const Numbers keyed = stream.select_key(
        [salt, keys = step_.keys](Number value) { return new_key(value, salt, keys); });
    const std::string name = fmt::format("keys{}", salt);
    return how == Rekey::kExplicit ? keyed.repartition({name, step_.partitions}) : keyed;
  }

  Numbers side() {
    if (step_.loads_first) {
      return builder_.from(side_topic(), kLoadFirst);
    }
    const Numbers stream =
        step_.has_topic() ? read_numbers(builder_, side_topic(), program_) : source_;
    return step_.rekeys_side() ? rekey(stream, number_ + kSideSalt, Rekey::kExplicit) : stream;
  }
  NumberTopic side_topic() const { return NumberTopic::named(scenario_.input_topic(number_)); }

  Numbers apply(const Numbers& input) {
    switch (step_.op) {
      case Op::kWindow:
        return step_.window == Window::kSession ? sessions(input) : windows(input);
      case Op::kFold:
        return program_.has_new_types ? fold_as_double(input) : fold(input);
      case Op::kTtl:
      case Op::kThrottle:
        return fold(input);
      case Op::kDistinct:
        return input.distinct(name_, Millis(step_.size),
                              [](Number value) { return identity_of(value); });
      case Op::kMerge:
        return input.merge(side());
      case Op::kTableJoin:
        return join_table(input);
      case Op::kLanes:
        return lanes(input);
      case Op::kTimers:
        return silences(input);
      case Op::kInTimeOrder:
        return in_time_order(input);
      case Op::kSum:
        return sum(input);
      case Op::kConnect:
        return connect(input);
      default:
        return join_streams(input);
    }
  }

  Emit emit() const {
    return step_.emission == Emission::kOnClose ? Emit::kOnClose : Emit::kOnUpdate;
  }

  bool pre_aggregates() const { return step_.pre_aggregates && !program_.omits_pre_aggregation; }

  Numbers windows(const Numbers& input) const {
    return pre_aggregates() ? windows_of(input.group_by_key().pre_aggregate())
                            : windows_of(input.group_by_key());
  }
  template <class Grouped>
  Numbers windows_of(const Grouped& grouped) const {
    const auto windowed = grouped.windowed_by(time_windows(step_)).emit(emit());
    const WindowStore<std::string, Number> store{name_};
    auto table = step_.multiplier == 0 ? windowed.count(store)
                                       : windowed.reduce(store, Combine{step_.multiplier});
    if (step_.emission == Emission::kSuppressed) {
      table = table.suppress(Suppressed::until_window_closes().named(buffer_name()));
    }
    return table.to_stream().map([](const Windowed<std::string>& window, Number value) {
      return Pair(window_key(window.key, window.start), value);
    });
  }

  Numbers sessions(const Numbers& input) const {
    const auto windowed =
        input.group_by_key()
            .windowed_by(SessionWindows::with_gap(Millis(step_.size), Grace{Millis(step_.grace)}))
            .emit(emit());
    const SessionStore<std::string, Number> store{name_};
    const auto table = step_.multiplier == 0 ? windowed.count(store)
                                             : windowed.reduce(store, Combine{step_.multiplier});
    return table.to_stream().map(
        [](const SessionWindowed<std::string>& window, const std::optional<Number>& value) {
          return Pair(window_key(window.key, window.start, window.end), value.value_or(kDeleted));
        });
  }

  Numbers fold(const Numbers& input) const {
    auto table = input.group_by_key().reduce(NumberStore{name_}, Combine{});
    if (step_.op == Op::kTtl) {
      return table.expire_after(Millis(step_.size))
          .to_stream()
          .filter([](const std::optional<Number>& value) { return value.has_value(); })
          .map_values([](const std::optional<Number>& value) { return *value; });
    }
    if (step_.op == Op::kThrottle) {
      table = table.suppress(Suppressed::until_time_limit(Millis(step_.size)).named(buffer_name()));
    }
    return table.to_stream();
  }
  std::string buffer_name() const { return fmt::format("buffer{}", number_); }

  Numbers fold_as_double(const Numbers& input) {
    const KvStore<std::string, double> store{name_};
    builder_.upgrade<Number>(store, [](const Number& old) { return static_cast<double>(old); });
    return input.group_by_key()
        .aggregate(
            store, [] { return 0.0; },
            [](const Number& value, double state) {
              return static_cast<double>(Combine()(static_cast<Number>(state), value));
            })
        .to_stream()
        .map_values([](double state) { return static_cast<Number>(state); });
  }

  Numbers sum(const Numbers& input) const {
    const auto grouped = input.group_by_key();
    const NumberStore store{name_};
    const auto table = pre_aggregates() ? grouped.pre_aggregate().reduce(store, Combine{1})
                                        : grouped.reduce(store, Combine{1});
    return table.to_stream();
  }

  Numbers silences(const Numbers& input) const {
    return input.group_by_key().process(
        KeyedNumbers{.name = name_, .grace = Grace{Millis(step_.grace)}},
        [size = step_.size](const NumberRecord& record, auto& context) {
          context.state() = Combine()(context.state().value_or(0), record.value);
          context.cancel_timers();
          context.set_timer(record.timestamp + size);
        },
        [](const std::string& key, Timestamp /*time*/, auto& context) {
          context.forward({key, context.state().value_or(kDeleted)});
          context.state().reset();
        });
  }

  // If the order of ties is open, the state is the key's time, and a record behind it becomes 0.
  Numbers in_time_order(const Numbers& input) const {
    return input.group_by_key()
        .in_time_order(buffer_name(), Grace{Millis(step_.grace)})
        .process(KeyedNumbers{name_}, [folds = step_.multiplier == kOrderSensitive](
                                          const NumberRecord& record, auto& context) {
          const Number before = context.state().value_or(0);
          const Number fold = Combine()(before, record.value);
          const Number checked = record.timestamp < before ? 0 : record.value;
          context.state() = folds ? fold : record.timestamp;
          context.forward({record.key, folds ? fold : checked});
        });
  }

  Numbers connect(const Numbers& input) {
    return side()
        .group_by_key()
        .connect(input.group_by_key())
        .process(
            KeyedNumbers{name_},
            [](const NumberRecord& record, auto& context) { context.state() = record.value; },
            [](const NumberRecord& record, auto& context) {
              const std::optional<Number>& last = context.state();
              context.forward({record.key, pair_of(&record.value, last ? &*last : nullptr)});
            });
  }

  Numbers join_streams(const Numbers& input) {
    const JoinWindows windows(Millis(step_.size), Millis(step_.advance), Millis(step_.grace));
    if (step_.op == Op::kInnerJoin) {
      return input.join(
          side(), windows,
          [](const Number& left, const Number& right) { return pair_of(&left, &right); },
          {.name = name_});
    }
    if (step_.op == Op::kLeftJoin) {
      return input.left_join(side(), windows, join_left, {.name = name_});
    }
    return input.outer_join(side(), windows, pair_of, {.name = name_});
  }
  static Number join_left(const Number& left, const Number* right) { return pair_of(&left, right); }

  Numbers join_table(const Numbers& input) {
    const NumberStore store = NumberStore::named(fmt::format("table{}", number_));
    if (step_.side == Side::kTopic) {
      const auto table = program_.time_of
                             ? builder_.table_from(side_topic(), store, program_.time_of)
                             : builder_.table_from(side_topic(), store);
      return input.left_join(table, join_left, {.name = name_});
    }
    return input.left_join(side().to_table(store), join_left, {.name = name_});
  }

  Numbers lanes(const Numbers& input) const {
    SessionProcessorOptions options;
    options.skips_applied = true;
    return input.in_lanes(Lanes<std::string, Number, Number>{name_}, options,
                          FoldInLane{.has_state = step_.rekey == Rekey::kNone});
  }

  const Scenario& scenario_;
  const Program& program_;
  std::size_t number_;
  const Step& step_;
  std::string_view name_;
  StreamBuilder& builder_;
  const Numbers& source_;
};

}  // namespace

Topology build_topology(const Scenario& scenario, const Program& program) {
  StreamBuilder builder;
  const Numbers source =
      read_numbers(builder, NumberTopic::named(scenario.input_topic(0)), program);
  Numbers stream = source;
  for (std::size_t number = 1; number <= scenario.steps.size(); ++number) {
    stream = StepBuilder(scenario, program, number, builder, source).add(stream);
  }
  if (program.has_extra_store) {
    source.group_by_key().count(NumberStore{kExtraStore});
  }
  return std::move(builder).build();
}

std::vector<std::string> renames(const Scenario& scenario) {
  std::vector<std::string> entries;
  for (std::size_t number = 1; number <= scenario.steps.size(); ++number) {
    if (const Step& step = scenario.steps[number - 1]; is_renamed(step)) {
      entries.push_back(fmt::format("rename:{}={}", step_name(step, number, {}),
                                    step_name(step, number, {.has_new_names = true})));
    }
  }
  return entries;
}

SessionHandler session_handler() {
  return typed_session_handler<std::string, Number, std::string, Number, Number>(
      FoldInLane{.key_prefix = "1 "});
}

}  // namespace weir::test::event_time
