#pragma once

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/row_prefetcher.h>
#include <weir/operators/internal/sink_buffer.h>
#include <weir/operators/internal/store_cache.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

// The two ends of a repartition topic that carries partial aggregates. A header marks them, so the
// source also reads the single records that the program wrote before it used pre-aggregation.
//
// A Fold has first(key, value) and add(key, value, aggregate), which return an aggregate.

namespace weir::internal {

inline constexpr std::string_view kPartialHeader = "_wp";

// Numbers the distinct keys since the last flush and writes one record for each.
//
// Threading: confined to the task.
// Bounds:    flushed at each commit, and at kKeysMax keys, kKeyBytesMax or kRecordsMax records.
class CombinerCore : public Node {
 public:
  static constexpr std::size_t kKeysMax = 1U << 17U;
  static constexpr std::size_t kKeyBytesMax = 4U << 20U;
  static constexpr std::size_t kRecordsMax = 1U << 22U;

  CombinerCore(const NodeSite& site, SinkBuffer& sink);
  void flush_buffered(Timestamp stream_time, bool early) override;

 protected:
  // The key's number, or the number of keys if it is new.
  std::size_t find(ByteView key);
  // Call after the record was added to the aggregate of the key last passed to find(). May flush.
  void added(ByteView key, const Flow& flow);
  virtual void write_partial(std::size_t number, std::string& out) = 0;
  virtual void clear_partials() = 0;

  NodeSite site_;

 private:
  struct Key {
    std::uint32_t begin = 0;  // in key_bytes_
    std::uint32_t size = 0;
    Timestamp timestamp = kNoTimestamp;
  };
  struct Slot {
    std::uint32_t hash = 0;
    std::uint32_t key = 0;  // number + 1; 0: empty
  };

  ByteView bytes_of(const Key& key) const { return {key_bytes_.data() + key.begin, key.size}; }
  void grow();

  SinkBuffer& sink_;
  Headers marker_;
  std::vector<Slot> slots_;
  std::vector<Key> keys_;
  std::string key_bytes_;
  Slot* found_ = nullptr;
  std::size_t records_ = 0;
};

template <class T>
const PlainOf<T>& without_optional(const T& value) {
  if constexpr (kIsOptional<T>) {
    return *value;
  } else {
    return value;
  }
}

template <class K, class V, class A, class Fold>
class CombinerNode final : public CombinerCore, public Receiver<K, V> {
 public:
  CombinerNode(const NodeSite& site, SinkBuffer& sink, Fold fold)
      : CombinerCore(site, sink),
        fold_(std::move(fold)),
        survives_errors_(site.task.response(ErrorStage::kProcessing) == ErrorResponse::kContinue) {}

  void receive(const K* key, const V& value, Flow& flow) override {
    if (is_null_key(key)) {
      return;
    }
    if constexpr (kIsOptional<V>) {
      if (!value.has_value()) {
        site_.task.drop(DropReason::kNullValue, flow);
        return;
      }
    }
    site_.guard(flow, [&] { add(without_optional(*key), without_optional(value), flow); });
  }

 private:
  void add(const PlainOf<K>& key, const PlainOf<V>& value, const Flow& flow) {
    const ByteView bytes = serialize(key);
    const std::size_t number = find(bytes);
    if (number == partials_.size()) {
      partials_.push_back(fold_.first(key, value));
    } else if (survives_errors_) {
      partials_[number] = fold_.add(key, value, A(partials_[number]));
    } else {
      partials_[number] = fold_.add(key, value, A(std::move(partials_[number])));
    }
    added(bytes, flow);
  }
  ByteView serialize(const PlainOf<K>& key) {
    if constexpr (std::is_same_v<PlainOf<K>, std::string>) {
      return key;
    } else {
      scratch_.clear();
      append_bytes(key, scratch_);
      return scratch_;
    }
  }
  void write_partial(std::size_t number, std::string& out) override {
    Serde<A>::write(partials_[number], out);
  }
  void clear_partials() override { partials_.clear(); }

  Fold fold_;
  bool survives_errors_;  // a function that throws must then leave the aggregate intact
  std::vector<A> partials_;
  std::string scratch_;
};

template <class K, class V, class A, class Fold>
class CombinerFactory final : public NodeFactory {
 public:
  CombinerFactory(std::string topic, Fold fold)
      : topic_(std::move(topic)), fold_(std::move(fold)) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node = std::make_unique<CombinerNode<K, V, A, Fold>>(NodeSite{wiring.task(), slot.name},
                                                              wiring.sink(topic_), fold_);
    attach<K, V>(slot, wiring, *node);
    return node;
  }

 private:
  std::string topic_;
  Fold fold_;
};

// K and V are plain.
template <class K, class V, class A, class Fold>
class PartialSourceNode final : public EmittingNode<K, A>, public SourceEntry {
 public:
  PartialSourceNode(const NodeSite& site, state::KeyValueStore* store, Fold fold)
      : site_(site), store_(store), fold_(std::move(fold)) {}

  void consume(std::span<const RecordView> records, Flow& flow, std::size_t& progress) override {
    flow.has_key_bytes = true;
    RowPrefetcher rows(store_, records, RowPrefetcher::kEntriesOnly);
    for (progress = 0; progress < records.size() && !site_.task.stops_run(); ++progress) {
      rows.advance();
      consume_one(records[progress], flow);
    }
  }

 private:
  void consume_one(const RecordView& record, Flow& flow) {
    begin_record(record, flow);
    flow.record.headers = {};
    flow.key_bytes = record.key;
    if (record.key.is_null() || record.value.is_null()) {
      site_.task.drop(record.key.is_null() ? DropReason::kNullKey : DropReason::kNullValue, flow);
    } else if (site_.read(flow, "key", [&] { return decode_to(record.key, key_); }) &&
               read_partial(record, flow)) {
      this->emitter_.forward(&*key_, *partial_, flow);
    }
  }
  bool read_partial(const RecordView& record, const Flow& flow) {
    if (record.headers.last(kPartialHeader).has_value()) {
      return site_.read(flow, "value", [&] { return decode_to(record.value, partial_); });
    }
    std::optional<V> value;
    return site_.read(flow, "value", [&] { return decode_to(record.value, value); }) &&
           site_.guard(flow, [&] { partial_.emplace(fold_.first(*key_, *value)); });
  }

  NodeSite site_;
  state::KeyValueStore* store_;  // of the aggregation that follows; null if it has no name
  Fold fold_;
  std::optional<K> key_;
  std::optional<A> partial_;
};

template <class K, class V, class A, class Fold>
class PartialSourceFactory final : public NodeFactory {
 public:
  PartialSourceFactory(std::string store, Fold fold)
      : store_(std::move(store)), fold_(std::move(fold)) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node = std::make_unique<PartialSourceNode<K, V, A, Fold>>(
        NodeSite{wiring.task(), slot.name},
        store_.empty() ? nullptr : &wiring.store(store_).store(), fold_);
    wiring.set_emitter(slot.id, node->emitter());
    wiring.set_source(slot.id, *node);
    return node;
  }

 private:
  std::string store_;
  Fold fold_;
};

struct CountFold {
  std::int64_t first(const auto& /*key*/, const auto& /*value*/) const { return 1; }
  std::int64_t add(const auto& /*key*/, const auto& /*value*/, std::int64_t count) const {
    return count + 1;
  }
};

template <class V, class F>
struct ReduceFold {
  F function;
  V first(const auto& /*key*/, const V& value) const { return value; }
  V add(const auto& /*key*/, const V& value, const V& reduced) {
    return V(invoke_users(function, reduced, value));
  }
};

template <class A, class Init, class F>
struct AggregateFold {
  Init init;
  F function;
  A first(const auto& key, const auto& value) { return add(key, value, A(invoke_users(init))); }
  A add(const auto& key, const auto& value, A&& aggregate) {
    return A(call_aggregator(function, &key, value, std::move(aggregate)));
  }
};

struct PreAggregation {
  bool is_reduce = false;
  StoreDeclaration store;
  std::string input_layout;
  std::function<FactoryPtr(std::string topic)> make_combiner;
  FactoryPtr source;
  FactoryPtr merger;
};

// Uses the same names as PlanBuilder::add_aggregation(). Requires: the group's key has changed.
NodeId plan_pre_aggregation(PlanBuilder& builder, GroupId group, const PreAggregation& parts);

}  // namespace weir::internal
