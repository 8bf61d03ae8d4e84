#pragma once

#include <weir/operators/internal/aggregate_object.h>
#include <weir/operators/internal/row_states.h>
#include <weir/operators/internal/sink_nodes.h>
#include <weir/operators/internal/store_operator.h>
#include <weir/operators/windows.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

// The typed half of a windowed aggregation. The window logic works on bytes (operators/window).

namespace weir::internal {

// Whose timestamps close the windows. The last two are for cogroups.
enum class WindowClock { kSingleInput, kPerInput, kShared };

struct WindowOptions {
  WindowShapePtr shape;
  Emit emit = Emit::kOnUpdate;
  std::optional<std::string> late_topic = {};
  WindowClock clock = WindowClock::kSingleInput;
  std::size_t clock_number = 0;  // with kPerInput, of the input
  ResultTime result_time = ResultTime::kLatestRecord;
  bool counts_partials = false;  // the values of a count's input are counts
};

struct WindowResult {
  ByteView key;
  Timestamp start = 0;
  Timestamp end = 0;
  NullableBytes value = {};
  NullableBytes old_value = {};
  NullableBytes seed = {};  // see Change::seed
  std::int64_t rank = 0;    // in a top-N
};

// The row of a store that a record is being added to.
struct AggregatedRow {
  ByteView key = {};
  Timestamp start = kNoTimestamp;  // of its window
  Timestamp timestamp = kNoTimestamp;
};

// What the window logic needs from the types, besides their aggregates.
class WindowTypes {
 public:
  virtual ~WindowTypes() = default;
  // May throw.
  virtual void forward(const WindowResult& result, Flow& flow) = 0;

  std::int64_t weight = 1;  // the number of records that the current one stands for in a count
  AggregatedRow row;        // while a record is added; in sessions, only its key is set
};

class TopInput;

class WindowLogic : public Node, public RawReceiver {
 public:
  // Returns false if the record was too late for all its windows.
  virtual bool process(ByteView key, Flow& flow) = 0;
};

struct WindowInput {
  WindowTypes& types;
  // A count is added to as bytes, and can receive raw records.
  bool is_count = false;
  bool takes_null_values = false;
  CheckBytes check_key = nullptr;
  CheckBytes check_value = nullptr;
  TopInput* top = nullptr;            // a top-N reads its records here, and only calls forward()
  AggregateMaker* objects = nullptr;  // null in a top-N
  bool holds_objects = false;         // otherwise each update is stored at once
};

// The untyped part of WindowNode.
class WindowNodeBase : public Node, public WindowTypes {
 public:
  bool init() override { return logic_->init(); }
  void advance_time(Timestamp time, Flow& flow) override { logic_->advance_time(time, flow); }
  Timestamp closing_time() override {
    return has_final_results_ ? logic_->closing_time() : kNoTimestamp;
  }
  Timestamp next_release_time() override { return logic_->next_release_time(); }
  void flush_buffered(Timestamp stream_time, bool early) override {
    logic_->flush_buffered(stream_time, early);
  }
  void on_commit() override { logic_->on_commit(); }
  OperatorClock clock() override { return logic_->clock(); }
  RawReceiver* raw_receiver() const { return raw_; }

 protected:
  explicit WindowNodeBase(const NodeSite& site) : site_(site) {}
  void connect(const NodeSlot& slot, Wiring& wiring, const WindowOptions& options,
               WindowInput input);

  NodeSite site_;
  std::unique_ptr<WindowLogic> logic_;
  SinkBuffer* late_records_ = nullptr;
  bool takes_null_values_ = false;
  bool counts_partials_ = false;

 private:
  std::unique_ptr<RowStates> row_states_;
  RawReceiver* raw_ = nullptr;
  bool has_final_results_ = false;
};

template <class Key, class A>
struct AggregateFunctions {
  std::function<A()> initial = {};                                   // empty in a reduce
  std::function<std::optional<A>(const Key&, A&&, A&&)> merge = {};  // of sessions, if not the next
  // As in AggregateMakerOf. Empty with Merging::kNone.
  std::function<void(ByteView, std::optional<A>&, ByteView&, const A&, ByteView)> merge_later = {};
  Merging merging = Merging::kNone;
  bool has_growing_states = false;
};

// The functions are type-erased, so that all aggregations of the same types share one node class.
template <class Key, class V, class A>
struct Adder {
  bool is_count() const { return !add && !add_to_columns; }

  // The aggregate is absent only in a reduce.
  std::function<std::optional<A>(const Key&, const V&, std::optional<A>&&)> add = {};
  bool takes_null_values = kIsOptional<V>;
  // In place of `add`. The last argument is as in AggregateMakerOf.
  std::function<void(const AggregatedRow&, const V&, ExactTime, std::optional<A>&, ByteView&)>
      add_to_columns = {};
};

template <class T>
const PlainOf<T>& plain_of(const T& value) {
  if constexpr (kIsOptional<T>) {
    return *value;
  } else {
    return value;
  }
}

template <class K, class V, class A, class ResultKey>
class WindowNode final : public WindowNodeBase, public Receiver<K, V>, public AggregateMakerOf<A> {
  using Key = PlainOf<K>;

 public:
  WindowNode(const NodeSlot& slot, Wiring& wiring, const WindowOptions& options,
             AggregateFunctions<Key, A> functions, Adder<Key, V, A> adder)
      : WindowNodeBase({wiring.task(), slot.name}),
        AggregateMakerOf<A>(wiring.task()),
        functions_(std::move(functions)),
        adder_(std::move(adder)) {
    this->traits.merging = functions_.merging;
    this->traits.can_grow |= functions_.has_growing_states;
    connect(slot, wiring, options,
            {*this, adder_.is_count(), adder_.takes_null_values, check_bytes_of<K>(),
             check_bytes_of<V>(), nullptr, this});
  }

  Emitter<ResultKey, Change<A>>& emitter() { return emitter_; }

  void receive(const K* key, const V& value, Flow& flow) override {
    if (is_null_key(key)) {
      site_.drop(DropReason::kNullKey, flow);
      return;
    }
    if constexpr (kIsOptional<V>) {
      if (!value.has_value() && !takes_null_values_) {
        site_.drop(DropReason::kNullValue, flow);
        return;
      }
    }
    if constexpr (std::is_same_v<V, std::int64_t>) {
      weight = counts_partials_ ? value : 1;
    }
    key_ = &plain_of(*key);
    value_ = &value;
    row.key = key_bytes(flow);
    time_ = flow.exact_time();
    if (!logic_->process(row.key, flow) && late_records_ != nullptr) {
      write_typed_record(site_, *late_records_, key, value, flow);
    }
  }

  void forward(const WindowResult& result, Flow& flow) override {
    if (emitter_.empty()) {
      return;
    }
    const ResultKey key{*decode<Key>(result.key), result.start, result.end};
    const std::optional<A> seed = decode<A>(result.seed);
    Change<A> change{decode<A>(result.value), decode<A>(result.old_value)};
    change.seed = seed.has_value() ? &*seed : nullptr;
    emitter_.forward(&key, change, flow);
  }

 private:
  void initialize(std::optional<A>& aggregate) override {
    if (!aggregate.has_value() && functions_.initial) {
      aggregate.emplace(functions_.initial());
    }
  }
  void add_record(std::optional<A>& aggregate, ByteView& states) override {
    initialize(aggregate);
    if (adder_.add) {
      replace_aggregate(aggregate, adder_.add(*key_, *value_, std::move(aggregate)));
    } else if (adder_.add_to_columns) {
      adder_.add_to_columns(row, *value_, time_, aggregate, states);
    } else if constexpr (std::is_same_v<A, std::int64_t>) {
      aggregate = aggregate.value_or(0) + weight;
    }
  }
  void merge_session(std::optional<A>& aggregate, ByteView& states, std::optional<A>& later,
                     ByteView later_states) override {
    initialize(aggregate);
    if (!aggregate.has_value() || !later.has_value()) {
      replace_aggregate(aggregate, std::move(later));
      states = later_states;
    } else if (functions_.merge) {
      replace_aggregate(aggregate,
                        functions_.merge(*key_, std::move(*aggregate), std::move(*later)));
    } else {
      merge_later(row.key, aggregate, states, *later, later_states);
    }
  }
  void merge_later(ByteView key, std::optional<A>& aggregate, ByteView& states, const A& later,
                   ByteView later_states) override {
    functions_.merge_later(key, aggregate, states, later, later_states);
  }
  ByteView key_bytes(const Flow& flow) {
    if (flow.has_key_bytes) {
      return flow.key_bytes.view_or_empty();
    }
    key_scratch_.clear();
    append_bytes(*key_, key_scratch_);
    return key_scratch_;
  }
  template <class T>
  std::optional<T> decode(NullableBytes bytes) {
    std::optional<T> value;
    if (!bytes.is_null() && !decode_own<T>(bytes, value, site_.task, "row of a window store")) {
      throw_returned(site_.task.status().error());
    }
    return value;
  }

  AggregateFunctions<Key, A> functions_;
  Adder<Key, V, A> adder_;
  Emitter<ResultKey, Change<A>> emitter_;
  const Key* key_ = nullptr;  // of the current record
  const V* value_ = nullptr;
  ExactTime time_;
  std::string key_scratch_;
};

class WindowFactoryBase : public NodeFactory {
 public:
  explicit WindowFactoryBase(WindowOptions options) : options_(std::move(options)) {}
  const WindowOptions& options() const { return options_; }
  const WindowOptions* windows() const final { return &options_; }
  std::int64_t result_delay_ms() const override;

 private:
  WindowOptions options_;
};

template <class K, class V, class A, class ResultKey>
class WindowFactory final : public WindowFactoryBase {
 public:
  WindowFactory(WindowOptions options, AggregateFunctions<PlainOf<K>, A> functions,
                Adder<PlainOf<K>, V, A> adder)
      : WindowFactoryBase(std::move(options)),
        functions_(std::move(functions)),
        adder_(std::move(adder)) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node =
        make_node<WindowNode<K, V, A, ResultKey>>(slot, wiring, options(), functions_, adder_);
    RawReceiver* raw = node->raw_receiver();
    return wire<K, V>(slot, wiring, std::move(node), raw);
  }
  // Requires that WindowAggregator::receive_raw() follows Flow::is_value_checked.
  bool only_counts() const override {
    return adder_.is_count() && !options().late_topic.has_value();
  }

 private:
  AggregateFunctions<PlainOf<K>, A> functions_;
  Adder<PlainOf<K>, V, A> adder_;
};

}  // namespace weir::internal
