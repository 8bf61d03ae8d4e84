#pragma once

#include <weir/operators/internal/aggregate_object.h>
#include <weir/operators/internal/row_states.h>
#include <weir/operators/internal/store_operator.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

// Aggregations of grouped streams and of re-grouped tables
// (2.9).

namespace weir::internal {

// int64, big-endian, starts at 0. Needs neither a typed key nor a typed value.
class CountCore : public StoreOperator {
 public:
  std::size_t partial_counts_max() const final;

 protected:
  using StoreOperator::StoreOperator;
  Applied apply(Entry* entry, NullableBytes stored, const Input& input, const Flow& flow) final;
};

class DecodedRows;

// The new value is computed from the stored one and the input.
class CombineCore : public StoreOperator {
 public:
  ~CombineCore() override;
  // Call once, before the first record.
  void connect(const NodeSlot& slot, Wiring& wiring, AggregateMaker& maker);
  void emit(const Entry& entry, NullableBytes old_value, Flow& flow) final;

 protected:
  CombineCore(const NodeSite& site, StoreCache& cache, const RawChecks& checks);
  Applied apply(Entry* entry, NullableBytes stored, const Input& input, const Flow& flow) final;
  void store_decoded_rows();

  // Of the record that is being added.
  const Input* input_ = nullptr;
  const Flow* flow_ = nullptr;

 private:
  std::unique_ptr<AggregateObject> aggregate_;
  std::unique_ptr<RowStates> states_;     // null unless columns have states
  std::unique_ptr<DecodedRows> decoded_;  // null if each update is encoded
};

// K and V as they come in (either may be optional), R as it goes out.
template <class Core, class K, class V, class R>
class AggregateNode : public TableNode<PlainOf<K>, PlainOf<R>, Core>, public Receiver<K, V> {
  using Base = TableNode<PlainOf<K>, PlainOf<R>, Core>;

 public:
  AggregateNode(const NodeSite& site, StoreCache& cache, bool sends_old_values)
      : Base(kIsOptional<R>, sends_old_values, site, cache,
             StoreOperator::RawChecks{.key = check_bytes_of<K>(), .value = check_bytes_of<V>()}) {}

  RawReceiver* raw_receiver() { return this; }

  void receive(const K* key, const V& value, Flow& flow) override {
    if (is_null_key(key)) {
      this->drop_null_key(flow);
      return;
    }
    if constexpr (kIsOptional<V>) {
      if (!value.has_value()) {
        this->drop_null_value(flow);
        return;
      }
      this->update_typed(*key, &*value, flow);
    } else {
      this->update_typed(*key, &value, flow);
    }
  }
};

template <class K, class V>
using CountNode = AggregateNode<CountCore, K, V, std::int64_t>;

template <class K, class V, class R>
class CombineNode : public AggregateNode<CombineCore, K, V, R>,
                    public AggregateMakerOf<PlainOf<R>> {
 public:
  CombineNode(const NodeSite& site, StoreCache& cache, bool sends_old_values)
      : AggregateNode<CombineCore, K, V, R>(site, cache, sends_old_values),
        AggregateMakerOf<PlainOf<R>>(site.task) {}

  void flush_buffered(Timestamp /*stream_time*/, bool early) final {
    if (!early) {
      this->store_decoded_rows();
    }
  }

 protected:
  // Valid until the next call.
  const PlainOf<V>& current_value() {
    const StoreOperator::Input& input = *this->input_;
    return input.typed != nullptr ? *static_cast<const PlainOf<V>*>(input.typed)
                                  : decoded(input.value, value_, "value");
  }
  // On an error, it fails the task and throws.
  template <class T>
  const T& decoded(NullableBytes bytes, std::optional<T>& out, const char* what) {
    if (!decode_own<T>(bytes, out, this->site_.task, what)) {
      throw_returned(this->site_.task.status().error());
    }
    return *out;
  }

 private:
  std::optional<PlainOf<V>> value_;
};

template <class K, class V, class F>
class ReduceNode final : public CombineNode<K, V, ReducedTo<F, PlainOf<V>>> {
  using Value = PlainOf<V>;
  using Reduced = ReducedTo<F, Value>;

 public:
  ReduceNode(const NodeSite& site, StoreCache& cache, bool sends_old_values, const F& function)
      : CombineNode<K, V, Reduced>(site, cache, sends_old_values), function_(function) {}

 protected:
  void add_record(std::optional<Value>& reduced, ByteView& /*states*/) override {
    const Value& value = this->current_value();
    if (reduced.has_value()) {
      replace_aggregate<Value>(reduced,
                               Reduced(invoke_users(function_, std::as_const(*reduced), value)));
    } else if constexpr (is_lossless<Value>()) {
      reduced.emplace(value);
    } else {  // it may not be copyable
      std::string bytes;
      append_bytes(value, bytes);
      this->decoded(ByteView(bytes), reduced, "value");
    }
  }

 private:
  F function_;
};

template <class K, class V, class A, class Init, class F>
class AggregateByNode final : public CombineNode<K, V, AggregatedTo<F, PlainOf<K>, PlainOf<V>, A>> {
  using Key = PlainOf<K>;
  using Value = PlainOf<V>;
  using Aggregated = AggregatedTo<F, Key, Value, A>;

 public:
  AggregateByNode(const NodeSite& site, StoreCache& cache, bool sends_old_values, const Init& init,
                  const F& function)
      : CombineNode<K, V, Aggregated>(site, cache, sends_old_values),
        init_(init),
        function_(function) {}

 protected:
  void add_record(std::optional<A>& aggregate, ByteView& /*states*/) override {
    const Value& value = this->current_value();
    const Key* key = nullptr;
    if constexpr (kAggregatorTakesKey<F, Key, Value, A>) {
      key = &this->decoded(this->input_->key, key_, "key");
    }
    if (!aggregate.has_value()) {
      aggregate.emplace(invoke_users(init_));
    }
    replace_aggregate<A>(aggregate,
                         Aggregated(call_aggregator(function_, key, value, std::move(*aggregate))));
  }

 private:
  Init init_;
  F function_;
  std::optional<Key> key_;
};

// A re-grouped table: the old half of a change is taken away, the new half added. K, V, A plain.
template <class K, class V, class A, class Policy>
class TableAggregateNode final : public TableNode<K, A>, public Receiver<K, Change<V>> {
  using Base = TableNode<K, A>;

 public:
  TableAggregateNode(const NodeSite& site, StoreCache& cache, bool sends_old_values,
                     const Policy& policy)
      : Base(true, sends_old_values, site, cache, StoreOperator::RawChecks{}), policy_(policy) {}

  RawReceiver* raw_receiver() { return nullptr; }

  void receive(const K* key, const Change<V>& change, Flow& flow) override {
    if (key == nullptr) {
      this->drop_null_key(flow);
      return;
    }
    key_ = key;
    this->update_typed(*key, &change, flow);
  }

 protected:
  StoreOperator::Applied apply(StoreOperator::Entry* entry, NullableBytes stored,
                               const StoreOperator::Input& input, const Flow& flow) override {
    const auto& change = *static_cast<const Change<V>*>(input.typed);
    std::optional<A> aggregate;
    if (!stored.is_null() &&
        !decode_own<A>(stored, aggregate, this->site_.task, "value in store")) {
      return {};
    }
    Timestamp timestamp = flow.record.timestamp;
    if (!stored.is_null() && (change.old_value.has_value() || change.new_value.has_value())) {
      timestamp = this->later(*entry, stored, flow);
    }
    if (change.old_value.has_value() && aggregate.has_value()) {
      aggregate = policy_.subtract(*key_, *change.old_value, std::move(*aggregate));
    }
    if (change.new_value.has_value()) {
      aggregate = policy_.add(*key_, *change.new_value, std::move(aggregate));
    }
    scratch_.clear();
    const bool is_value = append_bytes(aggregate, scratch_);
    if (!this->put(entry, is_value ? NullableBytes(ByteView(scratch_)) : NullableBytes(),
                   is_value ? timestamp : flow.record.timestamp)) {
      return {};
    }
    return {.has_result = true, .timestamp = timestamp};
  }

 private:
  Policy policy_;
  const K* key_ = nullptr;
  std::string scratch_;
};

struct TableCountPolicy {
  template <class K, class V>
  std::optional<std::int64_t> subtract(const K& /*key*/, const V& /*value*/,
                                       std::int64_t count) const {
    return count - 1;
  }
  template <class K, class V>
  std::optional<std::int64_t> add(const K& /*key*/, const V& /*value*/,
                                  std::optional<std::int64_t> count) const {
    return count.value_or(0) + 1;
  }
};

template <class Adder, class Subtractor>
struct TableReducePolicy {
  Adder adder;
  Subtractor subtractor;
  template <class K, class V>
  std::optional<V> subtract(const K& /*key*/, const V& value, V&& reduced) {
    return invoke_users(subtractor, std::as_const(reduced), value);
  }
  template <class K, class V>
  std::optional<V> add(const K& /*key*/, const V& value, std::optional<V>&& reduced) {
    if (!reduced.has_value()) {
      return value;
    }
    return invoke_users(adder, std::as_const(*reduced), value);
  }
};

template <class Init, class Adder, class Subtractor>
struct TableAggregatePolicy {
  Init init;
  Adder adder;
  Subtractor subtractor;
  template <class K, class V, class A>
  std::optional<A> subtract(const K& key, const V& value, A&& aggregate) {
    return call_aggregator(subtractor, &key, value, std::forward<A>(aggregate));
  }
  template <class K, class V, class A>
  std::optional<A> add(const K& key, const V& value, std::optional<A>&& aggregate) {
    return call_aggregator(adder, &key, value,
                           aggregate.has_value() ? std::move(*aggregate) : A(invoke_users(init)));
  }
};

}  // namespace weir::internal
