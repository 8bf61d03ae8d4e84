#pragma once

#include <weir/operators/internal/buffer_share.h>
#include <weir/operators/internal/key_numbers.h>
#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/row_prefetcher.h>
#include <weir/operators/internal/sink_buffer.h>
#include <weir/operators/internal/store_cache.h>
#include <weir/operators/internal/time_slices.h>
#include <weir/operators/internal/window_plan.h>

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
// A Fold has first(key, value) and add(key, value, aggregate), which return an aggregate. One
// whose aggregates grow has first(key bytes, value, timestamp), add_in_place(record, value,
// aggregates) and clear() instead.

namespace weir::internal {

inline constexpr std::string_view kPartialHeader = "_wp";

enum class FoldSpace : std::uint8_t { kLeft, kPartialFull, kAllFull };

struct FoldedRecord {
  ByteView key;
  ExactTime time;
  std::int32_t task = 0;
  std::size_t number = 0;  // of its partial aggregate
};

template <class Fold>
concept FoldsInPlace = requires(Fold fold) { fold.clear(); };

// The nodes count by themselves, without looking at the values.
struct CountFold {
  bool counts_nulls = false;
};

template <class Fold>
bool folds_nulls([[maybe_unused]] const Fold& fold) {
  if constexpr (std::is_same_v<Fold, CountFold>) {
    return fold.counts_nulls;
  } else {
    return false;
  }
}

// Numbers the partial aggregates since the last flush, one per key and time slice, and writes a
// record for each. With windows, that record takes the place of the first one that it stands for
// (docs/adr/0025-window-pre-aggregation.md).
//
// Threading: confined to the task.
// Bounds:    flushed at each commit, and at kKeysMax keys, kKeyBytesMax or kRecordsMax records, and
//            at its part of the memory budget.
class CombinerCore : public Node {
 public:
  static constexpr std::size_t kKeysMax = 1U << 17U;
  static constexpr std::size_t kKeyBytesMax = 4U << 20U;
  static constexpr std::size_t kRecordsMax = 1U << 22U;

  CombinerCore(const NodeSite& site, SinkBuffer& sink, TimeSlices slices);
  ~CombinerCore() override;
  CombinerCore(const CombinerCore&) = delete;
  CombinerCore& operator=(const CombinerCore&) = delete;

  void flush_buffered(Timestamp stream_time, bool early) override;
  std::uint64_t written(std::uint64_t /*accepted*/) const override { return written_; }
  // Writes each record at once if a table behind the node forwards every update.
  void connect(const NodeSlot& slot);

 protected:
  // The number of the record's partial aggregate, or their count if it needs a new one.
  std::size_t find(ByteView key, const Flow& flow);
  // Call after the record was added to the aggregate that find() returned. May flush.
  void added(ByteView key, std::size_t number, FoldSpace space, const Flow& flow);
  virtual void write_partial(std::size_t number, std::string& out) = 0;
  virtual void clear_partials() = 0;

  NodeSite site_;

 private:
  struct Partial;

  SinkBuffer& sink_;
  TimeSlices slices_;
  Stamper* stamper_;  // null without windows or without order
  Headers marker_;
  KeyNumbers keys_;
  std::vector<Partial> partials_;
  BufferShare share_{SIZE_MAX};
  Timestamp time_ = kNoTimestamp;  // the highest that was received
  std::size_t records_ = 0;
  std::size_t records_max_ = kRecordsMax;
  std::uint64_t written_ = 0;
};

template <class K, class V, class A, class Fold>
class CombinerNode final : public CombinerCore, public Receiver<K, V> {
 public:
  CombinerNode(const NodeSite& site, SinkBuffer& sink, TimeSlices slices, Fold fold)
      : CombinerCore(site, sink, std::move(slices)),
        fold_(std::move(fold)),
        keeps_records_apart_(
            !std::is_same_v<Fold, CountFold> &&
            (site.task.response(ErrorStage::kProcessing) == ErrorResponse::kContinue ||
             site.task.response(ErrorStage::kProduction) == ErrorResponse::kContinue)) {}

  void receive(const K* key, const V& value, Flow& flow) override {
    if (is_null_key(key)) {
      site_.task.set_aside(DropReason::kNullKey, flow, site_.name);
      return;
    }
    if constexpr (kIsOptional<V>) {
      if (!value.has_value() && !folds_nulls(fold_)) {
        site_.drop(DropReason::kNullValue, flow);
        return;
      }
    }
    site_.guard(flow, [&] {
      const ByteView bytes = serialize(plain_of(*key));
      const std::size_t number = find(bytes, flow);
      FoldSpace space = FoldSpace::kLeft;
      if constexpr (FoldsInPlace<Fold>) {
        space = fold_.add_in_place(
            {bytes, flow.exact_time(), site_.task.place().partition.value(), number},
            plain_of(value), aggregates_);
      } else {
        add(plain_of(*key), value, number);
      }
      if (keeps_records_apart_ && space == FoldSpace::kLeft) {
        space = FoldSpace::kPartialFull;
      }
      added(bytes, number, space, flow);
    });
  }

 private:
  void add([[maybe_unused]] const PlainOf<K>& key, [[maybe_unused]] const V& value,
           std::size_t number) {
    if constexpr (std::is_same_v<Fold, CountFold>) {
      ++(number == aggregates_.size() ? aggregates_.emplace_back() : aggregates_[number]);
    } else if (number == aggregates_.size()) {
      aggregates_.push_back(fold_.first(key, plain_of(value)));
    } else {
      aggregates_[number] = fold_.add(key, plain_of(value), A(std::move(aggregates_[number])));
    }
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
    Serde<A>::write(aggregates_[number], out);
  }
  void clear_partials() override {
    aggregates_.clear();
    if constexpr (FoldsInPlace<Fold>) {
      fold_.clear();
    }
  }

  Fold fold_;
  // An error policy that skipped a partial aggregate would skip its good records too.
  bool keeps_records_apart_;
  std::vector<A> aggregates_;
  std::string scratch_;
};

template <class K, class V, class A, class Fold>
class CombinerFactory final : public NodeFactory {
 public:
  CombinerFactory(std::string topic, TimeSlices slices, Fold fold)
      : topic_(std::move(topic)), slices_(std::move(slices)), fold_(std::move(fold)) {}
  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    auto node = make_node<CombinerNode<K, V, A, Fold>>(NodeSite{wiring.task(), slot.name},
                                                       wiring.sink(topic_), slices_, fold_);
    node->connect(slot);
    attach<K, V>(slot, wiring, *node);
    return node;
  }

 private:
  std::string topic_;
  TimeSlices slices_;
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
    for (progress = 0; progress < records.size() && !site_.task.stops_before(progress);
         ++progress) {
      rows.advance();
      consume_one(records[progress], flow);
    }
  }

 private:
  void consume_one(const RecordView& record, Flow& flow) {
    begin_record(record, flow);
    flow.record.headers = {};
    flow.key_bytes = record.key;
    if (record.key.is_null() || (record.value.is_null() && !folds_nulls(fold_))) {
      site_.drop(record.key.is_null() ? DropReason::kNullKey : DropReason::kNullValue, flow);
    } else if (site_.read(flow, "key", [&] { return decode_to(record.key, key_); }) &&
               read_partial(record, flow)) {
      this->emitter_.forward(&*key_, *partial_, flow);
    }
  }
  bool read_partial(const RecordView& record, const Flow& flow) {
    if (record.headers.last(kPartialHeader).has_value()) {
      return site_.read(flow, "value", [&] { return decode_to(record.value, partial_); });
    }
    if constexpr (std::is_same_v<Fold, CountFold>) {
      partial_ = 1;
      return true;
    } else {
      std::optional<V> value;
      return site_.read(flow, "value", [&] { return decode_to(record.value, value); }) &&
             site_.guard(flow, [&] {
               if constexpr (FoldsInPlace<Fold>) {
                 partial_.emplace(fold_.first(record.key.view(), *value, flow.exact_time()));
               } else {
                 partial_.emplace(fold_.first(*key_, *value));
               }
             });
    }
  }

  NodeSite site_;
  state::KeyValueStore* store_;  // of the aggregation that follows; may be null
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
    auto node = make_node<PartialSourceNode<K, V, A, Fold>>(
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

// A group of the records of `parent` whose repartition topic no other aggregation of `group` reads.
GroupId add_unshared_group(PlanBuilder& builder, GroupId group, NodeId parent);
std::string partial_layout(std::string input, std::string partial, std::string meaning);

struct PreAggregation {
  std::shared_ptr<PlanBuilder> plan;
  GroupId group = 0;
  TimeSlices slices = {};
  std::string meaning = {};     // what else must be unchanged to read the partial aggregates
  std::string_view store = {};  // the key-value store that merges them, for prefetching
};

// Requires: has_aligned_windows(). `meaning` describes the aggregate.
PreAggregation window_pre_aggregation(const GroupInput& input, const WindowOptions& options,
                                      const std::string& meaning);

template <class K, class V, class A, class Fold>
RepartitionFactories combining_ends(const PreAggregation& how, const Fold& fold) {
  using Combiner = CombinerFactory<K, V, A, Fold>;
  using Source = PartialSourceFactory<PlainOf<K>, PlainOf<V>, A, Fold>;
  return {.make_sink = [slices = how.slices, fold](std::string topic) -> FactoryPtr {
            return make_factory<Combiner>(std::move(topic), slices, fold);
          },
          .source = make_factory<Source>(std::string(how.store), fold),
          .layout = {layout_of<K>(), partial_layout(layout_of<V>(), layout_of<A>(), how.meaning)},
          .merges_records = true};
}

// The partial aggregates of a group, as the input of the aggregation that merges them.
// Requires: the group's key has changed.
template <class K, class V, class A, class Fold>
GroupInput combined_input(const PreAggregation& how, const Fold& fold) {
  return {how.plan, add_unshared_group(*how.plan, how.group, how.plan->group(how.group).parent),
          combining_ends<K, V, A>(how, fold)};
}

}  // namespace weir::internal
