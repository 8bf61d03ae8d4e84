#pragma once

#include <weir/operators/internal/nodes.h>
#include <weir/operators/internal/processor_host.h>
#include <weir/state/key_value_store.h>

#include <optional>
#include <string>
#include <string_view>

namespace weir::internal {

// Connects a processor's typed view to its store, and reports the store's errors to the task.
// Threading: confined to the task.
class StoreBinding {
 public:
  StoreBinding() = default;
  // Fails the task if the processor has no such store of these types and this kind.
  StoreBinding(ProcessorCore& core, std::string_view name, const StoreTypes& types,
               state::StoreKind kind);

  // Null if the task has failed.
  state::KeyValueStore* store() const { return store_; }
  // Requires: the view came from a context.
  bool usable() const;
  ProcessorCore& core() const { return *core_; }
  Timestamp time() const;
  // Fails the task unless `status` is ok.
  bool check(const Status& status) const;
  // Also counts a rejected write of a row at `row_time` as a dropped and late record.
  bool check_write(const Result<bool>& accepted, Timestamp row_time) const;
  // Counts a lookup before the history of a versioned store that found nothing.
  void missed_history(Timestamp as_of) const;

  // Each result is valid until the next call of the same function.
  template <class K>
  ByteView key(const K& typed) {
    key_.clear();
    Serde<K>::write(typed, key_);
    return key_;
  }
  template <class V>
  ByteView value(const V& typed) {
    value_.clear();
    Serde<V>::write(typed, value_);
    return value_;
  }
  template <class T>
  std::optional<T> decode(ByteView bytes, const char* what = "value in store") const {
    std::optional<T> typed;
    decode_own<T>(bytes, typed, core_->site().task, what);
    return typed;
  }
  template <class V>
  std::optional<V> decode_found(const Result<state::NullableValue>& found) const {
    return check(found.status()) && found->has_value() ? decode<V>((*found)->value) : std::nullopt;
  }

 private:
  ProcessorCore* core_ = nullptr;
  state::KeyValueStore* store_ = nullptr;
  std::string key_;
  std::string value_;
};

}  // namespace weir::internal
