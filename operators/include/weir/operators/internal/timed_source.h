#pragma once

#include <weir/operators/internal/buffer_share.h>
#include <weir/operators/internal/plan_builder.h>
#include <weir/operators/internal/source_node.h>

#include <algorithm>
#include <chrono>
#include <concepts>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

// Sources that take the event time from the payload.

namespace weir::internal {

template <class F, class K, class V>
concept TimeFunction =
    RecordFunction<F, K, V> && requires(ResultOf<F, K, V> time) { internal::to_exact_time(time); };

inline constexpr const char* kTimeNeedsKey =
    "the timestamp extractor takes a key, but the record has none; declare the topic's key as "
    "std::optional";

// The values that were decoded for their timestamps, until their records are processed.
//
// Bounds: kValuesMax, and fewer for large values or a small memory budget, because a slot keeps its
//         memory. The value of a further record is decoded again.
template <class V>
class DecodedValues {
 public:
  // Where to decode the next value; null at the bound. It is queued only by keep().
  SourceField<V>* next(std::size_t encoded_bytes) {
    if (head_ == tail_) {
      head_ = tail_ = 0;
    }
    if (!share_.allows((tail_ - head_) * (encoded_bytes + sizeof(Slot))) ||
        (tail_ == slots_.size() && !make_room())) [[unlikely]] {
      return nullptr;
    }
    return &slots_[tail_]->value;
  }
  void keep(Offset offset) { slots_[tail_++]->offset = offset; }
  // Removes the values up to `offset`, and returns that one if it is there. Valid until next().
  const SourceField<V>* take(Offset offset) {
    while (head_ < tail_ && slots_[head_]->offset <= offset) {
      if (const Slot& slot = *slots_[head_++]; slot.offset == offset) {
        return &slot.value;
      }
    }
    return nullptr;
  }
  // Whether the next values are those of exactly these records.
  bool starts_with(std::span<const RecordView> records) const {
    return records.size() <= tail_ - head_ &&
           std::ranges::equal(records, std::span(slots_).subspan(head_, records.size()),
                              [](const RecordView& record, const auto& slot) {
                                return record.offset == slot->offset;
                              });
  }
  void prefetch(std::size_t ahead) const {
    if (head_ + ahead < tail_) {
      __builtin_prefetch(slots_[head_ + ahead].get());
    }
  }
  void clear() { head_ = tail_; }

 private:
  static constexpr std::size_t kValuesMax = 32'768;
  static constexpr std::size_t kBytesMax = 8U << 20U;
  struct Slot {
    Offset offset;
    SourceField<V> value;
  };

  bool make_room() {
    if (head_ > tail_ / 2) {
      std::ranges::rotate(slots_, slots_.begin() + static_cast<std::ptrdiff_t>(head_));
      tail_ -= std::exchange(head_, 0);
    } else if (slots_.size() < kValuesMax) {
      slots_.push_back(std::make_unique<Slot>());
    }
    return tail_ < slots_.size();
  }

  std::vector<std::unique_ptr<Slot>> slots_;
  std::size_t head_ = 0;
  std::size_t tail_ = 0;
  BufferShare share_{kBytesMax};
};

template <class K, class V>
class TimedSourceReader final : public SourceReader<K, V> {
  using Base = SourceReader<K, V>;

 public:
  TimedSourceReader(const NodeSite& site, const Emitter<K, V>& emitter, const SourceInput& input)
      : Base(site, emitter, input), extractor_(input.extractor) {}

  Status extract_time(const RecordView& record, const RecordContext& context,
                      ExactTime& time) override {
    if (record.value.is_null() && !extractor_.takes_null_value) {
      return {};
    }
    SourceField<V>* kept = kIsCheapToDecode<V> ? nullptr : decoded_.next(record.value.size());
    SourceField<V>& value = kept != nullptr ? *kept : this->value_;
    Status read = try_read([&] { return this->read_value(record, value); });
    if (read.ok() && extractor_.takes_key) {
      if (!kIsOptional<K> && record.key.is_null()) {
        throw_returned(Error(Errc::kInvalidArgument, kTimeNeedsKey));
      }
      read = try_read([&] { return this->read_key(record); });
    }
    if (!read.ok()) {
      // The source reports invalid bytes when it processes the record.
      return is_serde_outage(read.error().code()) ? std::move(read) : Status();
    }
    time = extractor_.time_of(extractor_.takes_key ? &this->key_.get() : nullptr, &value.get(),
                              context);
    if (kept != nullptr) {
      decoded_.keep(record.offset);
    }
    return {};
  }
  void forget_records() override { decoded_.clear(); }

  void consume(std::span<const RecordView> records, Flow& flow, std::size_t& progress) override {
    if constexpr (kIsCheapToDecode<V>) {
      Base::consume(records, flow, progress);
    } else if (RawReceiver* raw = this->raw_receiver(); raw != nullptr && raw->keeps_bytes()) {
      consume_raw(*raw, records, flow, progress);
    } else {
      for (progress = 0; progress < records.size() && !this->site_.task.stops_before(progress);
           ++progress) {
        // A task that merges or holds its inputs has read these records long ago.
        constexpr std::size_t kAhead = 4;
        decoded_.prefetch(kAhead);
        if (progress + kAhead < records.size()) {
          __builtin_prefetch(records[progress + kAhead].key.view_or_empty().data());
        }
        this->consume_one(records[progress], decoded_.take(records[progress].offset), flow);
      }
    }
  }

 private:
  void consume_raw(RawReceiver& raw, std::span<const RecordView> records, Flow& flow,
                   std::size_t& progress) {
    decoded_.take(Offset(records.front().offset.value() - 1));
    flow.is_value_checked = decoded_.starts_with(records);
    this->emitter().forward_run(raw, records, flow, progress, this->site_.task);
    if (progress > 0) {
      decoded_.take(records[progress - 1].offset);
    }
  }

  template <class Read>
  static Status try_read(Read read) {
    try {
      return read();
    } catch (...) {
      return Error(Errc::kCorrupt, "the serde threw");
    }
  }

  TimestampExtractor extractor_;
  DecodedValues<V> decoded_;
};

struct NoTimeFunction {};

template <class K, class V, class F = NoTimeFunction>
class SourceProbe {
 public:
  explicit SourceProbe(F function = {}) : function_(std::move(function)) {}

  // As RecordProbe.
  Result<ExactTime> operator()(const RecordView& record, const ProbedPartition& partition,
                               const SerdeEnvironment* serdes) {
    try {
      SerdeContexts contexts(serdes);
      SourceField<V> value;
      SerdeContext* const context =
          serdes == nullptr ? nullptr : contexts.of<V>(partition.topic, RecordSide::kValue);
      WEIR_TRY(value.read(record.value, with_headers(context, record.headers)));
      return time_of(record, partition, serdes == nullptr ? nullptr : &contexts, value.get());
    } catch (...) {
      return current_function_error();
    }
  }

 private:
  Result<ExactTime> time_of(const RecordView& record,
                            [[maybe_unused]] const ProbedPartition& partition,
                            [[maybe_unused]] SerdeContexts* contexts,
                            [[maybe_unused]] const V& value) {
    if constexpr (std::is_same_v<F, NoTimeFunction>) {
      return ExactTime{record.timestamp};
    } else if constexpr (TakesValue<F, K, V>) {
      return internal::to_exact_time(invoke_users(function_, value));
    } else {
      if (!kIsOptional<K> && record.key.is_null()) {
        return Error(Errc::kHandlerThrew, kTimeNeedsKey);
      }
      SourceField<K> key;
      SerdeContext* const context =
          contexts == nullptr ? nullptr : contexts->of<K>(partition.topic, RecordSide::kKey);
      WEIR_TRY(key.read(record.key, with_headers(context, record.headers)));
      const std::string_view topic =
          partition.name_in_program.empty() ? partition.topic : partition.name_in_program;
      return internal::to_exact_time(internal::call(
          function_, &key.get(), value,
          {record.timestamp, record.headers, topic, partition.partition, record.offset}));
    }
  }

  F function_;
};

// The function takes a V. The source emits Emitted, which for a table is an optional.
template <class K, class V, class F, class Emitted = V>
class TimedSourceFactory final : public NodeFactory {
 public:
  explicit TimedSourceFactory(F function) : function_(std::move(function)) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return SourceNodeFactory<SourceNode<K, Emitted, TimedSourceReader<K, Emitted>>>().make(slot,
                                                                                           wiring);
  }

  TimestampExtractor timestamp_extractor() const override {
    return {.time_of =
                [function = function_](const void* key, const void* value,
                                       const RecordContext& context) mutable {
                  return internal::to_exact_time(internal::call(
                      function, static_cast<const K*>(key), given_value(value), context));
                },
            .takes_key = !TakesValue<F, K, V>,
            .takes_null_value = kIsOptional<V>,
            .is_member = std::is_member_object_pointer_v<F>};
  }

 private:
  static const V& given_value(const void* value) {
    if constexpr (std::is_same_v<V, Emitted>) {
      return *static_cast<const V*>(value);
    } else {
      return **static_cast<const Emitted*>(value);
    }
  }

  F function_;
};

}  // namespace weir::internal
