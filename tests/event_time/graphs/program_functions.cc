#include "tests/event_time/graphs/program_builder.h"

#include <memory>

namespace weir::test::graphs {
namespace {

using RowRecord = Record<Text, Row>;
using KeyedRows = Keyed<Text, Row, Number>;

class FoldingProcessor final : public Processor<Text, Row> {
 public:
  FoldingProcessor(KvStore<Text, Number> store, Number salt) : store_(store), salt_(salt) {}

  void init(Context& context) override {
    context_ = &context;
    states_ = context.store(store_);
  }
  void process(const RowRecord& record) override {
    const Number state = mix(states_.get(record.key).value_or(0), record.value.n + salt_);
    states_.put(record.key, state);
    RowRecord result = record;
    result.value = row_of(state);
    context_->forward(result);
  }

 private:
  KvStore<Text, Number> store_;
  Number salt_;
  Context* context_ = nullptr;
  KeyValueStoreView<Text, Number> states_;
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
  return use("Stream::process",
             placed.process([=] { return std::make_unique<FoldingProcessor>(store, salt); }, store));
}

// A few records are retried, so that other keys overtake them.
Rows ProgramBuilder::lanes() {
  const auto handler = [salt = node().salt](const RowRecord& record,
                                            LaneContext<Text, Row, Number>& lane) {
    if (record.value.n % 41 == 7 && lane.attempt().attempt == 1) {
      return Outcome::retry({Errc::kTimedOut, "the first attempt fails"});
    }
    lane.state() = mix(lane.state().value_or(0), record.value.n + salt);
    lane.forward({.key = record.key, .value = row_of(*lane.state())});
    return Outcome::ok();
  };
  return use("Stream::in_lanes", stream().in_lanes(Lanes<Text, Row, Number>{name()}, handler));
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
