#include "tests/event_time/graphs/program_builder.h"

#include <memory>

namespace weir::test::graphs {
namespace {

using RowRecord = Record<Text, Row>;
using KeyedRows = Keyed<Text, Row, Number>;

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

  void operator()(const RowRecord& record, KeyedRows::Context& key) const {
    key.state() = mix(key.state().value_or(0), record.value.n + salt);
    if (cancels_timers) {
      key.cancel_timers();
    }
    if (timer_after > 0) {
      key.set_timer(record.timestamp + timer_after);
    }
    key.forward({record.key, row_of(*key.state())});
  }
};

struct ReportAndReset {
  void operator()(const Text& name, Timestamp time, KeyedRows::Context& key) const {
    key.forward({name, row_of(mix(key.state().value_or(0), time))});
    key.state().reset();
  }
};

}  // namespace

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

// A few records are retried, so that other keys overtake them.
Rows ProgramBuilder::lanes() {
  using Lane = LaneContext<Text, Row, Number>;
  const auto handler = [salt = node().salt, after = node().size](const RowRecord& record,
                                                                 Lane& lane) {
    if (record.value.n % 41 == 7 && lane.attempt().attempt == 1) {
      return Outcome::retry({Errc::kTimedOut, "the first attempt fails"});
    }
    lane.state() = mix(lane.state().value_or(0), record.value.n + salt);
    if (after > 0) {
      lane.set_timer(record.timestamp + after);
    }
    lane.forward({.key = record.key, .value = row_of(*lane.state())});
    return Outcome::ok();
  };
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

Rows ProgramBuilder::keyed_function() {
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
  return use("GroupedStream::process", has_timers ? input.process(keyed, first, ReportAndReset())
                                                  : input.process(keyed, first));
}

}  // namespace weir::test::graphs
