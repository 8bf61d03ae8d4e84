#include "tests/event_time/graphs/program_builder.h"

#include <weir/state/aggregate_serde.h>

#include <memory>
#include <utility>
#include <vector>

namespace weir::test::graphs {
namespace {

using RowRecord = Record<Text, Row>;
using KeyedRows = Keyed<Text, Row, Number>;
using Lane = LaneContext<Text, Row, Number>;

class FoldingProcessor final : public Processor<Text, Row> {
 public:
  FoldingProcessor(KvStore<Text, Number> store, TimerStore<Text> timer_store, const Node& node)
      : store_(store), timer_store_(timer_store), salt_(node.salt), timer_after_(node.size) {}

  void init(Context& context) override {
    context_ = &context;
    states_ = context.store(store_);
    if (timer_after_ > 0) {
      timers_ = context.timers(timer_store_, [this](const Text& key, Timestamp time) {
        const Number state = states_.get(key).value_or(0);
        states_.erase(key);
        context_->forward({key, row_of(mix(state, time))});
      });
    }
  }
  void process(const RowRecord& record) override {
    const Number state = mix(states_.get(record.key).value_or(0), record.value.n + salt_);
    states_.put(record.key, state);
    if (timer_after_ > 0) {
      timers_.set(record.key, record.timestamp + timer_after_);
    }
    RowRecord result = record;
    result.value = row_of(state);
    context_->forward(result);
  }

 private:
  KvStore<Text, Number> store_;
  TimerStore<Text> timer_store_;
  Number salt_;
  Millis timer_after_;
  Context* context_ = nullptr;
  KeyValueStoreView<Text, Number> states_;
  Timers<Text> timers_;
};

class MappingProcessor final : public FixedKeyProcessor<Text, Row, Row> {
 public:
  explicit MappingProcessor(Number salt) : salt_(salt) {}

  void init(Context& context) override { context_ = &context; }
  void process(const Input& record) override {
    context_->forward(record.with_value(mapped(record.value, salt_)));
  }

 private:
  Number salt_;
  Context* context_ = nullptr;
};

struct FoldByKey {
  Number salt = 0;
  Millis timer_after = 0;
  bool cancels_timers = false;

  template <class Context>
  void set_timers(const RowRecord& record, Context& key) const {
    if (cancels_timers) {
      key.cancel_timers();
    }
    if (timer_after > 0) {
      key.set_timer(record.timestamp + timer_after);
    }
  }
  void operator()(const RowRecord& record, KeyedRows::Context& key) const {
    key.state() = mix(key.state().value_or(0), record.value.n + salt);
    set_timers(record, key);
    key.forward({record.key, row_of(*key.state())});
  }
};

struct ReportAndReset {
  void operator()(const Text& name, Timestamp time, KeyedRows::Context& key) const {
    key.forward({name, row_of(mix(key.state().value_or(0), time))});
    key.state().reset();
  }
};

// The same results as FoldByKey and ReportAndReset, from a history that it keeps three times.
struct FoldHistory {
  using History = std::vector<Number>;
  using Context = KeyedContext<Text, Row, History>;

  FoldByKey plain;
  ListState<Number> list;
  MapState<Number, Number> map;  // by the negative position

  Number last(Context& key) const {
    const Number state = key.state().has_value() ? key.state()->back() : 0;
    const bool agree = key.store(list).get(key.store(list).size() - 1).value_or(0) == state &&
                       key.store(map).first().value_or(std::pair(0, 0)).second == state;
    return agree ? state : -1;
  }
  void operator()(const RowRecord& record, Context& key) const {
    const Number state = mix(last(key), record.value.n + plain.salt);
    key.state_or_default().push_back(state);
    key.store(map).put(-static_cast<Number>(key.store(list).push_back(state)), state);
    plain.set_timers(record, key);
    key.forward(row_of(state));
  }
  void operator()(const Text& /*name*/, Timestamp time, Context& key) const {
    key.forward(row_of(mix(last(key), time)));
    key.state().reset();
    key.store(list).clear();
    key.store(map).for_each([&](Number field, Number /*value*/) { key.store(map).erase(field); });
  }
};

// Like FoldByKey and ReportAndReset. The results of half the keys go to a side output.
struct FoldAside {
  static constexpr SideOutput<Text, Number> kAside{"aside"};

  FoldByKey plain;

  static void forward(const Text& name, Number result, KeyedRows::Context& key) {
    if (name.back() % 2 == 0) {
      key.forward(kAside, result);
    } else {
      key.forward(row_of(result));
    }
  }
  void operator()(const RowRecord& record, KeyedRows::Context& key) const {
    key.state() = mix(key.state().value_or(0), record.value.n + plain.salt);
    plain.set_timers(record, key);
    forward(record.key, key.state_or_default(), key);
  }
  void operator()(const Text& name, Timestamp time, KeyedRows::Context& key) const {
    forward(name, mix(std::exchange(key.state(), std::nullopt).value_or(0), time), key);
  }
};

// A few records are retried, so that other keys overtake them.
struct FoldInLane {
  Number salt = 0;
  Millis timer_after = 0;

  Outcome operator()(const RowRecord& record, Lane& lane) const {
    if (record.value.n % 41 == 7 && lane.attempt().attempt == 1) {
      return Outcome::retry({Errc::kTimedOut, "the first attempt fails"});
    }
    const Number state = mix(lane.state().value_or(0), record.value.n + salt);
    lane.state() = state;
    if (timer_after > 0) {
      lane.set_timer(record.timestamp + timer_after);
    }
    lane.forward({.key = record.key, .value = row_of(state)});
    return Outcome::ok();
  }
};

}  // namespace

SessionHandler session_handler() {
  return typed_session_handler<Text, Row, Text, Row, Number>(FoldInLane());
}

Rows ProgramBuilder::processor() {
  const Number salt = node().salt;
  if (node().op == Op::kProcessValues) {
    return use("Stream::process_values", stream().process_values([salt] {
      return std::make_unique<MappingProcessor>(salt);
    }));
  }
  const KvStore<Text, Number> store{name()};
  const Rows placed =
      internal::Access::key_changed(stream()) ? stream().repartition(name()) : stream();
  const TimerStore<Text> timers{name("-timers")};
  const auto supply = [store, timers, own = node()] {
    return std::make_unique<FoldingProcessor>(store, timers, own);
  };
  return use("Stream::process", node().size > 0 ? placed.process(supply, store, timers)
                                                : placed.process(supply, store));
}

Rows ProgramBuilder::lanes() {
  const FoldInLane handler{node().salt, node().size};
  const auto on_timer = [](const Text& key, Timestamp time, Lane& lane) {
    lane.forward({.key = key, .value = row_of(mix(lane.state().value_or(0), time))});
    lane.state().reset();
    return Outcome::ok();
  };
  const Lanes<Text, Row, Number> handle{name()};
  const TimerStore<Text> timers{name("-timers")};
  return use("Stream::in_lanes", node().size > 0
                                     ? stream().in_lanes(handle, {}, handler, timers, on_timer)
                                     : stream().in_lanes(handle, handler));
}

Rows ProgramBuilder::rolling(const GroupedRows& input) {
  const Last frame = node().is_variant ? Last::records(node().advance)
                                       : Last{std::chrono::milliseconds(node().advance)};
  return use("GroupedStream::rolling", input.rolling(name(), frame,
                                                     Columns<Row, Frame>()
                                                         .count(&Frame::records)
                                                         .sum(&Frame::sum, &Row::n)
                                                         .max(&Frame::max, &Row::n)
                                                         .earliest(&Frame::earliest, &Row::n)
                                                         .previous(&Frame::previous, &Row::n)))
      .map([](const Text& key, const Frame& row) { return std::pair(key, row_of_frame(row)); });
}

Rows ProgramBuilder::keyed_function_with_parts() {
  const FoldByKey first{node().salt, node().size, node().is_variant};
  const KeyedRows keyed{.name = name(), .grace = grace()};
  // Passes the timer function only if there are timers.
  const auto process = [this](const auto& inputs, auto handle, auto on_timer,
                              const auto&... arguments) {
    return node().size > 0 ? inputs.process(handle, arguments..., on_timer)
                           : inputs.process(handle, arguments...);
  };
  if (node().keying == Keying::kLargeState) {
    const FoldHistory fold{first, {name("-list")}, {name("-map")}};
    const Keyed<Text, Row, FoldHistory::History> handle{.name = name(), .grace = grace()};
    return process(grouped(), handle, fold, fold, fold.list, fold.map);
  }
  if (node().keying == Keying::kSideOutput) {
    const auto [main, aside] =
        process(grouped(), keyed, FoldAside{first}, FoldAside{first}, FoldAside::kAside);
    return main.merge(aside.map_values(CountAsRow()));
  }
  const Rows second = node().by == By::kKey ? stream(1) : stream(1).select_key(member());
  if (node().keying == Keying::kThreeInputs) {
    const auto is_even = [](const Text& key, const Row& /*row*/) { return key.back() % 2 == 0; };
    const FoldByKey others{0, node().size, node().is_variant};
    return process(grouped().connect(second.filter(is_even).group_by_key(),
                                     second.filter_not(is_even).group_by_key()),
                   keyed, ReportAndReset(), first, others, others);
  }
  const BroadcastState<Text, Number> table{name("-rules")};
  const auto rules = second.map_values(
      [](const Row& row) { return passes(row, 0) ? std::optional(row.n) : std::nullopt; });
  const auto apply = [first, table](RowRecord record, KeyedRows::Context& key) {
    for (const auto& [rule, number] : key.store(table)) {
      record.value.n = mix(record.value.n, number);
    }
    first(record, key);
  };
  return process(grouped(), keyed, ReportAndReset(), apply,
                 use("Stream::broadcast", rules.broadcast(table)));
}

Rows ProgramBuilder::keyed_function() {
  if (node().keying != Keying::kPlain && node().keying != Keying::kRolling) {
    return keyed_function_with_parts();
  }
  const FoldByKey first{node().salt, node().size, node().is_variant};
  const bool has_timers = node().size > 0;
  const KeyedRows keyed{.name = name(), .grace = has_timers ? grace() : kNoGrace};
  GroupedRows input = grouped();
  if (node().op == Op::kConnect) {
    const FoldByKey second{0, node().size, node().is_variant};
    const auto both = use("GroupedStream::connect", input.connect(grouped(1)));
    return use("ConnectedStreams::process",
               has_timers ? both.process(keyed, first, second, ReportAndReset())
                          : both.process(keyed, first, second));
  }
  if (node().op == Op::kInTimeOrder) {
    input = use("GroupedStream::in_time_order", input.in_time_order(name("-order"), grace()));
  }
  if (node().keying == Keying::kRolling) {
    return rolling(input);
  }
  return use("GroupedStream::process", has_timers ? input.process(keyed, first, ReportAndReset())
                                                  : input.process(keyed, first));
}

}  // namespace weir::test::graphs
