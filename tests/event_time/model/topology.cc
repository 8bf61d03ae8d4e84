#include "tests/event_time/model/topology.h"

#include "tests/event_time/model/results.h"

#include <weir/operators/stream_builder.h>
#include <weir/operators/suppressed.h>

#include <fmt/core.h>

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
using Keyed = std::pair<std::string, Number>;

struct Combine {
  Number multiplier = kOrderSensitive;
  Number operator()(Number earlier, Number later) const {
    return combine(earlier, later, multiplier);
  }
};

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

// Adds one step to the builder.
class StepBuilder {
 public:
  StepBuilder(const Scenario& scenario, std::size_t number, StreamBuilder& builder,
              const Numbers& source)
      : scenario_(scenario),
        number_(number),
        step_(scenario.steps[number - 1]),
        name_(NumberStore::named(fmt::format("step{}", number)).name),
        builder_(builder),
        source_(source) {}

  Numbers add(const Numbers& previous) {
    const Numbers input =
        step_.rekey == Rekey::kNone ? previous : rekey(previous, number_, step_.rekey);
    Numbers output = apply(input);
    output
        .map([number = number_](const std::string& key, Number value) {
          return Keyed(fmt::format("{} {}", number, key), value);
        })
        .to(NumberTopic::named(scenario_.results_topic()));
    return output;
  }

 private:
  Numbers rekey(const Numbers& stream, std::size_t salt, Rekey how) const {
    const Numbers keyed = stream.select_key(
        [salt, keys = step_.keys](Number value) { return new_key(value, salt, keys); });
    const std::string name = fmt::format("keys{}", salt);
    return how == Rekey::kExplicit ? keyed.repartition({name, step_.partitions}) : keyed;
  }

  Numbers side() {
    const Numbers stream = step_.has_topic() ? builder_.from(side_topic()) : source_;
    return step_.side == Side::kTopic ? stream
                                      : rekey(stream, number_ + kSideSalt, Rekey::kExplicit);
  }
  NumberTopic side_topic() const { return NumberTopic::named(scenario_.input_topic(number_)); }

  Numbers apply(const Numbers& input) {
    switch (step_.op) {
      case Op::kWindow:
        return step_.window == Window::kSession ? sessions(input) : windows(input);
      case Op::kFold:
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
      default:
        return join_streams(input);
    }
  }

  Emit emit() const {
    return step_.emission == Emission::kOnClose ? Emit::kOnClose : Emit::kOnUpdate;
  }

  Numbers windows(const Numbers& input) const {
    const auto windowed = input.group_by_key().windowed_by(time_windows(step_)).emit(emit());
    const WindowStore<std::string, Number> store{name_};
    auto table = step_.multiplier == 0 ? windowed.count(store)
                                       : windowed.reduce(store, Combine{step_.multiplier});
    if (step_.emission == Emission::kSuppressed) {
      table = table.suppress(Suppressed::until_window_closes().named(buffer_name()));
    }
    return table.to_stream().map([](const Windowed<std::string>& window, Number value) {
      return Keyed(window_key(window.key, window.start), value);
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
          return Keyed(window_key(window.key, window.start, window.end), value.value_or(kDeleted));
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
      return input.left_join(builder_.table_from(side_topic(), store), join_left, {.name = name_});
    }
    return input.left_join(side().to_table(store), join_left, {.name = name_});
  }

  // Some records are retried, so that other keys overtake them.
  Numbers lanes(const Numbers& input) const {
    const bool has_state = step_.rekey == Rekey::kNone;
    SessionProcessorOptions options;
    options.skips_applied = true;
    return input.in_lanes(Lanes<std::string, Number, Number>{name_}, options,
                          [has_state](const Record<std::string, Number>& record, auto& lane) {
                            if (record.value % 40 == 0 && lane.attempt().attempt == 1) {
                              return Outcome::retry({Errc::kTimedOut, "the first attempt fails"});
                            }
                            const Number value =
                                combine(lane.state().value_or(0), record.value, kOrderSensitive);
                            lane.state() = has_state ? value : 0;
                            lane.forward({.key = record.key, .value = value});
                            return Outcome::ok();
                          });
  }

  const Scenario& scenario_;
  std::size_t number_;
  const Step& step_;
  std::string_view name_;
  StreamBuilder& builder_;
  const Numbers& source_;
};

}  // namespace

Topology build_topology(const Scenario& scenario) {
  StreamBuilder builder;
  const Numbers source = builder.from(NumberTopic::named(scenario.input_topic(0)));
  Numbers stream = source;
  for (std::size_t number = 1; number <= scenario.steps.size(); ++number) {
    stream = StepBuilder(scenario, number, builder, source).add(stream);
  }
  return std::move(builder).build();
}

}  // namespace weir::test::event_time
