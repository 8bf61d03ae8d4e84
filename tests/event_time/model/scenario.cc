#include "tests/event_time/model/scenario.h"

#include <weir/runtime/murmur2.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

namespace weir::test::event_time {
namespace {

constexpr int kRepartitionsMax = 3;
constexpr std::int64_t kKeys = 12;

class Generator {
 public:
  explicit Generator(std::uint64_t seed) : rng_(seed), variants_(seed + (1ULL << 40U)) {
    scenario_.seed = seed;
  }

  Scenario generate(Timestamp midnight) {
    scenario_.mode = pick({Mode::kReplay, Mode::kReplay, Mode::kLive, Mode::kCatchUp});
    scenario_.timing = pick({Timing::kRising, Timing::kRising, Timing::kTies, Timing::kDisorder});
    lag_ = scenario_.disorder = scenario_.timing == Timing::kDisorder ? rng_.between(3, 40) : 0;
    partitions_ = scenario_.partitions = static_cast<std::int32_t>(rng_.between(2, 4));
    scenario_.has_cache = rng_.chance(2, 3);
    for (std::int64_t left = rng_.between(1, 4); left > 0; --left) {
      left = add_step(left);
    }
    Step& last = scenario_.steps.back();
    last.is_table = last.is_table || (last.op == Op::kFold && scenario_.has_cache);
    add_inputs(midnight);
    return scenario_;
  }

 private:
  template <class T>
  T pick(std::initializer_list<T> choices) {
    return choices.begin()[rng_.below(choices.size())];
  }
  // Unless timestamps rise, a live run is promised only for these functions within the grace period.
  bool must_ignore_order() const {
    return scenario_.mode != Mode::kReplay && scenario_.timing != Timing::kRising;
  }
  bool can_repartition() const { return scenario_.repartitions < kRepartitionsMax; }
  bool follows_lanes() const {
    return !scenario_.steps.empty() && scenario_.steps.back().op == Op::kLanes;
  }

  Op pick_op() {
    if (follows_lanes()) {
      return Op::kWindow;
    }
    if (scenario_.steps.empty() && rng_.chance(1, 8)) {
      return Op::kLanes;
    }
    if (must_ignore_order()) {
      return pick({Op::kWindow, Op::kWindow, Op::kWindow, Op::kInnerJoin, Op::kMerge});
    }
    return pick({Op::kWindow, Op::kWindow, Op::kWindow, Op::kWindow, Op::kFold, Op::kTtl,
                 Op::kThrottle, Op::kDistinct, Op::kMerge, Op::kInnerJoin, Op::kLeftJoin,
                 Op::kOuterJoin, Op::kTableJoin, Op::kTableJoin});
  }

  Op vary(Op op) {
    constexpr std::array kOps{Op::kInTimeOrder, Op::kSum,     Op::kTimers,
                              Op::kTimers,      Op::kConnect, Op::kConnect};
    if (op == Op::kLanes || follows_lanes() || !variants_.chance(1, 4)) {
      return op;
    }
    return kOps.at(variants_.below(must_ignore_order() ? 2 : kOps.size()));
  }

  // Returns the number of steps that are left, including this one.
  std::int64_t add_step(std::int64_t left) {
    Step step{.op = vary(pick_op())};
    choose_keys(step);
    if (step.op == Op::kLanes) {
      ++scenario_.repartitions;
      left = std::max<std::int64_t>(left, 2);
    }
    const bool withholds = step.op == Op::kWindow || step.op == Op::kThrottle ||
                           step.op == Op::kLeftJoin || step.op == Op::kOuterJoin ||
                           step.op == Op::kTimers || step.op == Op::kInTimeOrder;
    const bool is_keyed =
        step.op == Op::kTimers || step.op == Op::kInTimeOrder || step.op == Op::kConnect;
    must_rekey_ = withholds || is_keyed;
    // After lanes, a quiet task closes its windows only at its next record (docs/reference/time.md).
    const bool closes_late = follows_lanes();
    if ((must_rekey_ && !can_repartition()) || (closes_late && must_ignore_order()) ||
        (withholds && has_keyed_function_) || step.op == Op::kSum) {
      left = 1;
    }
    has_keyed_function_ = has_keyed_function_ || is_keyed;
    step.size = rng_.between(5, 60);
    step.may_be_late = lag_ > 0 && !must_ignore_order() && rng_.chance(1, 4);
    step.grace = step.may_be_late ? rng_.between(0, std::min<std::int64_t>(lag_ - 1, 50))
                                  : lag_ + pick<std::int64_t>({0, 0, 1, 20});
    is_specified_ = configure(step, left == 1) && is_specified_;
    step.is_specified = is_specified_;
    is_specified_ = is_specified_ && !closes_late;
    if (withholds) {
      is_ordered_ = has_input_times_ = false;
    }
    scenario_.steps.push_back(step);
    return left;
  }

  void choose_keys(Step& step) {
    step.keys = rng_.between(2, kKeys);
    if (must_rekey_ || (can_repartition() && rng_.chance(scenario_.steps.empty() ? 7 : 5, 8))) {
      ++scenario_.repartitions;
      step.rekey =
          step.op == Op::kMerge ? Rekey::kExplicit : pick({Rekey::kImplicit, Rekey::kExplicit});
      step.rekey = step.op == Op::kSum ? Rekey::kImplicit : step.rekey;
      if (step.rekey == Rekey::kExplicit) {
        partitions_ = static_cast<std::int32_t>(rng_.between(1, 4));
      }
    }
    step.partitions = partitions_;
    if (step.has_side() && can_repartition() && rng_.chance(1, 2)) {
      ++scenario_.repartitions;
      const bool may_fork = step.rekey != Rekey::kNone && !step.looks_up_side();
      step.side = may_fork && rng_.chance(1, 3) ? Side::kRekeyedSource : Side::kRekeyedTopic;
    }
  }

  // These return whether the step's results are specified, provided that its input is.
  bool configure(Step& step, bool is_last) {
    switch (step.op) {
      case Op::kWindow:
        return configure_window(step, is_last);
      case Op::kFold:
        scenario_.has_cache = scenario_.has_cache && is_last;
        return is_ordered_;
      case Op::kTtl:
        scenario_.has_cache = false;
        return is_ordered_ && lag_ == 0;
      case Op::kThrottle:
        scenario_.has_cache = false;
        return std::exchange(lag_, lag_ + step.size) == 0 && is_ordered_ && is_last;
      case Op::kDistinct:
        return is_ordered_;
      case Op::kTableJoin:
        return has_input_times_;
      case Op::kLanes:
        return true;
      case Op::kTimers:
      case Op::kInTimeOrder:
        return configure_keyed(step);
      case Op::kSum:
        step.is_table = true;
        step.pre_aggregates = step.rekey == Rekey::kImplicit;
        return true;
      case Op::kConnect:
        step.loads_first = step.side == Side::kTopic && variants_.chance(1, 2);
        return has_input_times_;
      default:
        return configure_merge_or_join(step);
    }
  }

  bool configure_keyed(Step& step) {
    const bool is_in_order = is_ordered_ && lag_ == 0;
    lag_ += step.grace + 2;
    if (step.op == Op::kTimers) {
      return is_in_order;
    }
    step.multiplier = is_ordered_ && !must_ignore_order() ? kOrderSensitive : 1;
    return !step.may_be_late;
  }

  bool configure_merge_or_join(Step& step) {
    is_ordered_ =
        is_ordered_ && scenario_.timing == Timing::kRising && step.side != Side::kRekeyedSource;
    if (step.op == Op::kMerge) {
      return true;
    }
    step.size = rng_.between(0, 15);
    step.advance = rng_.between(0, 15);
    ++step.grace;
    if (step.op == Op::kInnerJoin) {
      return !step.may_be_late;
    }
    const bool is_in_order = lag_ == 0;
    lag_ += 2 * (std::max(step.size, step.advance) + step.grace + 1);
    return is_in_order;
  }

  bool configure_window(Step& step, bool is_last) {
    step.window = pick({Window::kTumbling, Window::kTumbling, Window::kHopping, Window::kHopping,
                        Window::kSliding, Window::kSliding, Window::kSession, Window::kSession,
                        Window::kCalendar, is_last ? Window::kUnlimited : Window::kTumbling});
    step.size = step.window == Window::kCalendar ? kDayMs : step.size;
    step.advance =
        step.window == Window::kHopping ? rng_.between(step.size / 3, step.size) : step.size;
    step.multiplier = pick<std::int64_t>({0, 1, must_ignore_order() ? 1 : kOrderSensitive});
    if (step.window == Window::kUnlimited || (is_last && rng_.chance(1, 3))) {
      step.emission = Emission::kOnUpdate;
      step.is_table = true;
    } else if (step.is_aligned() && rng_.chance(1, 4)) {
      step.emission = Emission::kSuppressed;
      scenario_.has_cache = false;
    }
    step.pre_aggregates = step.rekey == Rekey::kImplicit && step.is_aligned() &&
                          step.multiplier != kOrderSensitive && variants_.chance(2, 3);
    const bool is_in_order = lag_ == 0;
    // A window that receives withheld results closes later by as much.
    lag_ = (has_input_times_ ? 0 : lag_) + step.size + step.grace + 2;
    if (step.may_be_late) {
      return step.is_aligned() && is_ordered_ && is_last;
    }
    return step.multiplier != kOrderSensitive ||
           (is_ordered_ && (step.is_aligned() || is_in_order));
  }

  // Each partition is empty, sparse, busy, or active only in one part of the history.
  std::int64_t weight_of(std::size_t topic, const std::string& key, bool is_early) const {
    const PartitionId partition = partition_for_key(key, scenario_.partitions_of(topic));
    const auto index = static_cast<std::uint64_t>(partition.value());
    constexpr std::array<std::array<std::int64_t, 2>, 8> kWeights{
        {{0, 0}, {2, 2}, {30, 0}, {0, 30}, {30, 30}, {30, 30}, {30, 30}, {100, 100}}};
    Rng fixed((scenario_.seed * 100) + (topic * 10) + index);
    return key == "k0" ? 5 : kWeights.at(fixed.below(kWeights.size()))[is_early ? 0 : 1];
  }

  void add_inputs(Timestamp midnight) {
    std::vector<std::size_t> topics{0, 0};
    for (std::size_t number = 1; number <= scenario_.steps.size(); ++number) {
      if (scenario_.steps[number - 1].has_topic()) {
        topics.push_back(number);
      }
    }
    const auto count = static_cast<std::size_t>(rng_.between(100, 400));
    Timestamp now = midnight - 200;
    while (scenario_.inputs.size() < count) {
      const std::size_t topic = topics[rng_.below(topics.size())];
      std::string key = fmt::format("k{}", rng_.below(kKeys));
      if (rng_.between(0, 99) >= weight_of(topic, key, scenario_.inputs.size() < count / 2)) {
        continue;
      }
      const std::int64_t gap =
          scenario_.timing == Timing::kRising ? rng_.between(1, 4) : pick<std::int64_t>({0, 0, 5});
      now += rng_.chance(1, 100) ? 300 : gap;
      const std::int64_t value = rng_.between(0, 999'999);
      scenario_.inputs.push_back(
          {topic, std::move(key), value, now - rng_.between(0, scenario_.disorder)});
    }
    std::ranges::stable_partition(scenario_.inputs, [this](const Input& input) {
      return input.topic > 0 && scenario_.steps[input.topic - 1].loads_first;
    });
  }

  Rng rng_;
  Rng variants_;  // separate, so that a seed without a variant keeps the scenario that tests name
  Scenario scenario_;
  // What is known about the output of the last step.
  std::int32_t partitions_ = 1;
  std::int64_t lag_ = 0;         // how far a timestamp can be behind those that precede it
  bool is_ordered_ = true;       // the order of its records is specified
  bool has_input_times_ = true;  // each record takes the place of the input that caused it
  bool must_rekey_ = false;      // it is withheld, or a keyed function may have changed its keys
  bool has_keyed_function_ = false;
  bool is_specified_ = true;
};

template <class Enum>
const char* name_of(Enum value, std::initializer_list<const char*> names) {
  return names.begin()[static_cast<std::size_t>(value)];
}

std::string describe_step(const Step& step) {
  std::string text;
  if (step.rekey != Rekey::kNone) {
    text = fmt::format("{} repartition by {} keys, ",
                       name_of(step.rekey, {"", "implicit", "explicit"}), step.keys);
  }
  text += name_of(step.op, {"window", "fold", "fold with TTL", "fold with suppress", "distinct",
                            "merge", "inner join", "left join", "outer join", "table join", "lanes",
                            "timers", "in time order", "sum", "connect"});
  text += step.pre_aggregates ? " (pre-aggregated)" : "";
  text += step.loads_first ? " (loaded first)" : "";
  if (step.has_side()) {
    text += name_of(step.side, {" with a topic", " with a repartitioned topic",
                                " with the repartitioned source", " with the source"});
  }
  if (step.op == Op::kWindow) {
    text += fmt::format(
        " {} {} multiplier={}",
        name_of(step.window,
                {"tumbling", "hopping", "calendar", "unlimited", "sliding", "session"}),
        name_of(step.emission, {"on close", "suppressed", "on update"}), step.multiplier);
  }
  return fmt::format("{} partitions={} size={} advance={} grace={}{}{}", text, step.partitions,
                     step.size, step.advance, step.grace, step.may_be_late ? " (too short)" : "",
                     step.is_specified ? "" : "; compared with an undisturbed replay");
}

}  // namespace

std::string Scenario::application_id() const {
  return fmt::format("s{}", seed);
}

std::string Scenario::input_topic(std::size_t topic) const {
  return fmt::format("input-{}-{}", seed, topic);
}

std::string Scenario::results_topic() const {
  return fmt::format("results-{}", seed);
}

std::int32_t Scenario::partitions_of(std::size_t topic) const {
  return topic == 0 ? partitions
                    : steps[topic - 1].side_partitions.value_or(steps[topic - 1].partitions);
}

std::string Scenario::describe() const {
  std::string text = fmt::format(
      "{} of {} records from {} partitions, timestamps {} (disorder {} ms), cache {}\n",
      name_of(mode, {"replay", "live run", "catch-up"}), inputs.size(), partitions,
      name_of(timing, {"rising", "with ties", "out of order"}), disorder, has_cache ? "on" : "off");
  for (std::size_t index = 0; index < steps.size(); ++index) {
    text += fmt::format("  step {}: {}\n", index + 1, describe_step(steps[index]));
  }
  return text;
}

Scenario generate_scenario(std::uint64_t seed, Timestamp midnight) {
  return Generator(seed).generate(midnight);
}

Scenario rejoining_scenario(std::uint64_t seed, Timestamp midnight) {
  for (;; ++seed) {
    Scenario scenario = generate_scenario(seed, midnight);
    for (Step& step : scenario.steps) {
      if (step.side == Side::kRekeyedSource && step.partitions == scenario.partitions) {
        step.side = Side::kSource;
        return scenario;
      }
    }
  }
}

Scenario with_tombstones(Scenario scenario) {
  for (Input& input : scenario.inputs) {
    if (input.topic > 0 && input.value % 4 == 0) {
      const Step& step = scenario.steps[input.topic - 1];
      input.value = step.op == Op::kTableJoin && step.side == Side::kTopic ? kDeleted : input.value;
    }
  }
  return scenario;
}

Scenario session_scenario(const Scenario& scenario) {
  Scenario sessions = scenario;
  sessions.seed = ~scenario.seed;
  sessions.steps = {{.op = Op::kLanes}};
  std::erase_if(sessions.inputs, [](const Input& input) { return input.topic > 0; });
  return sessions;
}

std::string new_key(std::int64_t value, std::size_t step, std::int64_t keys) {
  return fmt::format("k{}", ((value * 7919) + static_cast<std::int64_t>(step)) % 1009 % keys);
}

std::string window_key(const std::string& key, Timestamp start, Timestamp end) {
  return end == kNoTimestamp ? fmt::format("{}@{}", key, start)
                             : fmt::format("{}@{}-{}", key, start, end);
}

}  // namespace weir::test::event_time
