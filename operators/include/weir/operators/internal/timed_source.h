#pragma once

#include <weir/operators/internal/nodes.h>

#include <chrono>
#include <concepts>
#include <memory>
#include <optional>
#include <utility>

// Sources that take the event time from the payload.

namespace weir::internal {

template <std::integral T>
Timestamp to_timestamp(T milliseconds) {
  return static_cast<Timestamp>(milliseconds);
}
template <class Unit>
Timestamp to_timestamp(std::chrono::sys_time<Unit> time) {
  return std::chrono::floor<std::chrono::milliseconds>(time).time_since_epoch().count();
}

template <class F, class K, class V>
concept TimeFunction =
    RecordFunction<F, K, V> && requires(ResultOf<F, K, V> time) { internal::to_timestamp(time); };

// The function takes a V. The source emits Emitted, which for a table is an optional.
template <class K, class V, class F, class Emitted = V>
class TimedSourceFactory final : public NodeFactory {
 public:
  explicit TimedSourceFactory(F function) : function_(std::move(function)) {}

  std::unique_ptr<Node> make(const NodeSlot& slot, Wiring& wiring) const override {
    return SourceFactory<K, Emitted>().make(slot, wiring);
  }

  TimestampExtractor timestamp_extractor() const override {
    return
        [function = function_](const RecordView& record,
                               const RecordContext& context) mutable -> std::optional<Timestamp> {
          std::optional<K> key;
          std::optional<V> value;
          if (!try_decode(record.value, value)) {
            return std::nullopt;
          }
          if constexpr (!TakesValue<F, K, V>) {
            if (!kIsOptional<K> && record.key.is_null()) {
              throw_returned(Error(Errc::kInvalidArgument,
                                   "the timestamp extractor takes a key, but the record has none; "
                                   "declare the topic's key as std::optional"));
            }
            if (!try_decode(record.key, key)) {
              return std::nullopt;
            }
          }
          return internal::to_timestamp(
              internal::call(function, key.has_value() ? &*key : nullptr, *value, context));
        };
  }

 private:
  // The source reports invalid bytes when it processes the record.
  template <class T>
  static bool try_decode(NullableBytes bytes, std::optional<T>& out) {
    try {
      return (kIsOptional<T> || !bytes.is_null()) && decode_to(bytes, out).ok();
    } catch (...) {
      return false;
    }
  }

  F function_;
};

}  // namespace weir::internal
