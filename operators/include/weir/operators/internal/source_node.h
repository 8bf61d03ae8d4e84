#pragma once

#include <weir/operators/internal/lossless_serde.h>
#include <weir/operators/internal/nodes.h>
#include <weir/state/internal/packed_row.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <utility>
#include <vector>

// The start of a sub-topology: turns records into keys and values.

namespace weir::internal {

// Whether the serde promises that no value is written as zero bytes.
template <class T>
concept DeclaresNeverEmpty =
    std::is_default_constructible_v<T> &&
    (requires { requires Serde<T>::kIsNeverEmpty; } || requires { Serde<T>::kIsAggregate; });

// Whether zero bytes can stand for an omitted value. A derived serde may accept them after all.
template <class T>
bool can_omit_value() {
  if constexpr (DeclaresNeverEmpty<T>) {
    try {
      const Result<T> empty = Serde<T>::read("");
      return !empty.ok() && !is_serde_outage(empty.error().code());
    } catch (...) {
      return true;
    }
  } else {
    return false;
  }
}

// Fails the task at the first record whose value was omitted. Returns whether there is one.
bool refuse_omitted_values(std::span<const RecordView> records, TaskContext& task,
                           std::size_t& progress);

template <class T>
concept DescribedRow = !kIsOptional<T> && ReadsInPlace<T> && !ContextSerdeable<T> &&
                       requires { Serde<T>::json_shape(); };

template <class T>
RowType row_type() {
  if constexpr (DescribedRow<PlainOf<T>>) {
    return {&Serde<PlainOf<T>>::json_shape(), []() -> void* { return new T(PlainOf<T>{}); },
            [](void* value) { std::default_delete<T>()(static_cast<T*>(value)); },
            [](void* value) -> void* {
              if constexpr (kIsOptional<T>) {
                return &**static_cast<T*>(value);
              } else {
                return value;
              }
            }};
  } else {
    return {};
  }
}

// The type of a SourceValue that was unpacked, and so has no bytes of its serde.
template <class T>
struct Unpacked {};

// A key or value of an input. It is reused, so that strings keep their buffers.
template <class T>
class SourceField {
 public:
  Status read(NullableBytes bytes, SerdeContext* context) {
    if constexpr (kIsOptional<T>) {
      if (bytes.is_null()) {
        field_.reset();
        return {};
      }
    }
    return reread_field(bytes.view(), field_, context);
  }
  void unpack(ByteView bytes) {
    unpack_row(bytes, Serde<PlainOf<T>>::json_shape(),
               field_.has_value() ? &*field_ : &field_.emplace(PlainOf<T>{}));
  }
  void assign(PlainOf<T> value) { field_.emplace(std::move(value)); }
  void copy(const T& value) { field_ = value; }
  // For a value that nothing reads.
  void assume(NullableBytes bytes) {
    if (bytes.is_null()) {
      field_.reset();
    } else if (!field_.has_value()) {
      field_.emplace();
    }
  }
  const T& get() const {
    if constexpr (kIsOptional<T>) {
      return field_;
    } else {
      return *field_;
    }
  }

 private:
  std::optional<PlainOf<T>> field_;
};

// Whether a copy of a value is cheaper than decoding it, and the same.
template <class V>
concept PassesAsObject = !kIsCheapToDecode<V> && is_lossless<V>() &&
                         std::is_copy_constructible_v<V> && std::is_copy_assignable_v<V>;

template <PassesAsObject V>
inline constexpr ObjectCopier kObjectCopier{
    &kTypeTag<V>,
    sizeof(SourceField<V>),
    []() -> void* { return new SourceField<V>(); },
    [](void* copy) { std::default_delete<SourceField<V>>()(static_cast<SourceField<V>*>(copy)); },
    [](const void* value, void* copy) {
      static_cast<SourceField<V>*>(copy)->copy(*static_cast<const V*>(value));
    },
    [](const void* copy) -> const void* {
      return &static_cast<const SourceField<V>*>(copy)->get();
    }};

// Reads one input topic of a source.
template <class K, class V>
class SourceReader : public SourceEntry {
 public:
  SourceReader(const NodeSite& site, const Emitter<K, V>& emitter, const SourceInput& input)
      : site_(site),
        emitter_(emitter),
        contexts_(site.task.serdes()),
        has_packed_rows_(input.has_packed_rows),
        is_only_counted_(input.is_only_counted),
        refuses_omitted_(input.is_internal && !is_only_counted_ && can_omit_value<PlainOf<V>>()) {
    if (!input.is_internal) {
      key_context_ = contexts_.of<K>(input.topic, RecordSide::kKey);
      value_context_ = contexts_.of<V>(input.topic, RecordSide::kValue);
    }
  }

  void consume(std::span<const RecordView> records, Flow& flow, std::size_t& progress) override {
    if (refuses_omitted_ && refuse_omitted_values(records, site_.task, progress)) {
      return;
    }
    if (RawReceiver* raw = raw_receiver(); raw != nullptr) {
      flow.is_value_checked = is_only_counted_;
      emitter_.forward_run(*raw, records, flow, progress, site_.task);
      return;
    }
    const bool has_objects = flow.objects != nullptr && flow.objects->has_type(&kTypeTag<V>);
    for (progress = 0; progress < records.size() && !site_.task.stops_before(progress);
         ++progress) {
      const void* const object = has_objects ? flow.objects->take(records[progress]) : nullptr;
      consume_one(records[progress], static_cast<const SourceField<V>*>(object), flow);
    }
  }

 protected:
  // Packed rows, and bytes with a registry's framing, must not reach a store.
  RawReceiver* raw_receiver() const {
    return key_context_ == nullptr && value_context_ == nullptr && !has_packed_rows_
               ? emitter_.raw()
               : nullptr;
  }
  const EmitterBase& emitter() const { return emitter_; }
  Status read_key(const RecordView& record) {
    return key_.read(record.key, with_headers(key_context_, record.headers));
  }
  Status read_value(const RecordView& record, SourceField<V>& value) {
    if constexpr (DescribedRow<PlainOf<V>>) {
      if (has_packed_rows_) {
        value.unpack(record.value.view());
        return {};
      }
    }
    if constexpr (DeclaresNeverEmpty<PlainOf<V>>) {
      if (is_only_counted_) {
        value.assume(record.value);
        return {};
      }
    }
    return value.read(record.value, with_headers(value_context_, record.headers));
  }

  // `value` is null unless it was decoded before.
  void consume_one(const RecordView& record, const SourceField<V>* value, Flow& flow) {
    begin_record(record, flow);
    flow.key_bytes = record.key;
    flow.has_key_bytes = key_context_ == nullptr;
    // Key, then value, as Kafka reads them: bad bytes are rejected before nulls are looked at.
    const bool has_key = kIsOptional<K> || !record.key.is_null();
    if (has_key && !site_.read(flow, "key", [&] { return read_key(record); })) {
      return;
    }
    if (!kIsOptional<V> && record.value.is_null()) {
      site_.pass_or_drop_tombstone(plain_key(has_key ? &key_.get() : nullptr), flow);
      return;
    }
    if (value == nullptr) {
      if (!site_.read(flow, "value", [&] { return read_value(record, value_); })) {
        return;
      }
      value = &value_;
    }
    if (has_packed_rows_) {
      site_.task.set_source_value({&value->get(), &kTypeTag<Unpacked<V>>, {}});
    } else if (value_context_ == nullptr) {
      site_.task.set_source_value({&value->get(), &kTypeTag<V>, record.value});
    }
    emitter_.forward(has_key ? &key_.get() : nullptr, value->get(), flow);
  }

  NodeSite site_;
  SourceField<K> key_;
  SourceField<V> value_;

 private:
  const Emitter<K, V>& emitter_;
  SerdeContexts contexts_;
  SerdeContext* key_context_ = nullptr;
  SerdeContext* value_context_ = nullptr;
  bool has_packed_rows_;
  bool is_only_counted_;
  bool refuses_omitted_;
};

template <class K, class V, class Reader = SourceReader<K, V>>
class SourceNode final : public EmittingNode<K, V>, public SourceEntry {
 public:
  explicit SourceNode(const NodeSite& site) : site_(site) {}

  std::unique_ptr<SourceEntry> open_input(const SourceInput& input) override {
    return std::unique_ptr<SourceEntry>(new Reader(site_, this->emitter_, input));
  }
  // Records go to the entries that open_input() returns.
  void consume(std::span<const RecordView> /*records*/, Flow& /*flow*/,
               std::size_t& /*progress*/) override {
    WEIR_ASSERT(false);
  }

 private:
  NodeSite site_;
};

template <class K, class V>
using SourceFactory = SourceNodeFactory<SourceNode<K, V>>;

}  // namespace weir::internal
