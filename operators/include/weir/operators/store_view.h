#pragma once

#include <weir/operators/internal/store_binding.h>
#include <weir/operators/timed_store_views.h>
#include <weir/operators/topic.h>
#include <weir/state/headers_value.h>
#include <weir/state/key_value_store.h>

#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace weir {

// A processor's typed view of a store: reads its own writes, which become durable with the task's
// next commit. Each value carries the timestamp of the record or punctuation that wrote it.
//
// Errors:    a disk that fails stops the task, which is made again and works on from the last
// commit;
//            until the function returns, reads then find nothing.
// Ownership: valid as long as the processor. One that no context gave may only be assigned to.
// Threading: confined to the task.
template <class K, class V>
class KeyValueStoreView {
 public:
  KeyValueStoreView() = default;
  KeyValueStoreView(internal::ProcessorCore& core, std::string_view name)
      : binding_(core, name, {internal::type_info<K>(), internal::type_info<V>()},
                 state::StoreKind::kKeyValue) {}

  // False for a store that was not given to process().
  explicit operator bool() const { return binding_.store() != nullptr; }

  std::optional<V> get(const K& key) {
    std::optional<ValueAndTimestamp<V>> found = get_with_timestamp(key);
    return found.has_value() ? std::optional<V>(std::move(found->value)) : std::nullopt;
  }
  std::optional<ValueAndTimestamp<V>> get_with_timestamp(const K& key) {
    if (!binding_.usable()) {
      return std::nullopt;
    }
    const Result<state::NullableValue> found = binding_.store()->get(binding_.key(key));
    return binding_.check(found.status()) && found->has_value()
               ? read((*found)->value, (*found)->timestamp)
               : std::nullopt;
  }
  void put(const K& key, const V& value) { put(key, value, binding_.time()); }
  void put(const K& key, const V& value, Timestamp timestamp) {
    write(key, binding_.value(value), timestamp);
  }
  // The value that is there already; then nothing is written.
  std::optional<V> put_if_absent(const K& key, const V& value) {
    std::optional<V> present = get(key);
    if (!present.has_value()) {
      put(key, value);
    }
    return present;
  }
  // Deletes the entry and returns what it was.
  std::optional<V> erase(const K& key) {
    std::optional<V> old = get(key);
    if (old.has_value()) {
      write(key, NullableBytes(), binding_.time());
    }
    return old;
  }

  // Calls function(key, value, timestamp) for the entries in byte order of their keys: all, those
  // of [from, to], or those whose key's bytes start with `prefix`. What the function writes to the
  // store meanwhile is seen or not. for_each_in() orders numeric keys by value.
  template <class F>
  void for_each(F&& function) {
    if (binding_.usable()) {
      visit(binding_.store()->scan({}, std::nullopt), function);
    }
  }
  template <class F>
  void for_each_in(const K& from, const K& to, F&& function) {
    if (!binding_.usable()) {
      return;
    }
    const state::KeyRange range{.from = std::string(binding_.key(from)),
                                .to = state::KeyRange::after(binding_.key(to))};
    for (const state::KeyRange& part :
         state::to_byte_ranges(range, state::key_order_of(Serde<K>::kName))) {
      visit(binding_.store()->scan_range(part), function);
    }
  }
  template <class F>
  void for_each_with_prefix(ByteView prefix, F&& function) {
    if (binding_.usable()) {
      visit(binding_.store()->scan_prefix(prefix), function);
    }
  }

 private:
  void write(const K& key, NullableBytes value, Timestamp timestamp) {
    if (binding_.usable()) {
      binding_.check(binding_.store()->put(binding_.key(key), value, timestamp));
    }
  }
  std::optional<ValueAndTimestamp<V>> read(ByteView bytes, Timestamp timestamp) {
    std::optional<V> value = binding_.decode<V>(bytes);
    if (!value.has_value()) {
      return std::nullopt;
    }
    return ValueAndTimestamp<V>{std::move(*value), timestamp};
  }
  template <class F>
  void visit(Result<std::unique_ptr<state::StoreIterator>> opened, F& function) {
    if (!binding_.check(opened.status())) {
      return;
    }
    state::StoreIterator& entries = **opened;
    for (; entries.valid(); entries.next()) {
      std::optional<K> key = binding_.decode<K>(entries.key(), "key in store");
      if (!key.has_value()) {
        return;
      }
      if (auto value = read(entries.value(), entries.timestamp()); value.has_value()) {
        function(*key, value->value, value->timestamp);
      }
    }
    binding_.check(entries.status());
  }

  internal::StoreBinding binding_;
};

// A processor's view of a HeadersStore; otherwise as KeyValueStoreView.
template <class K, class V>
class HeadersStoreView {
 public:
  struct Entry {
    V value;
    Timestamp timestamp = kNoTimestamp;
    Headers headers;
  };

  HeadersStoreView() = default;
  HeadersStoreView(internal::ProcessorCore& core, std::string_view name)
      : binding_(core, name, {internal::type_info<K>(), internal::type_info<V>()},
                 state::StoreKind::kKeyValueWithHeaders) {}

  explicit operator bool() const { return binding_.store() != nullptr; }

  std::optional<Entry> get(const K& key) {
    if (!binding_.usable()) {
      return std::nullopt;
    }
    const Result<state::NullableValue> found = binding_.store()->peek(binding_.key(key));
    if (!binding_.check(found.status()) || !found->has_value()) {
      return std::nullopt;
    }
    const auto stored = state::HeadersValue::parse((*found)->value);
    std::optional<V> value = binding_.decode<V>(stored.value);
    if (!value.has_value()) {
      return std::nullopt;
    }
    return Entry{std::move(*value), (*found)->timestamp, Headers(stored.headers)};
  }
  void put(const K& key, const V& value, HeadersView headers) {
    std::string stored;
    state::HeadersValue{headers, binding_.value(value)}.append_to(stored);
    write(key, ByteView(stored));
  }
  void erase(const K& key) { write(key, {}); }

 private:
  void write(const K& key, NullableBytes value) {
    if (binding_.usable()) {
      binding_.check(binding_.store()->put(binding_.key(key), value, binding_.time()));
    }
  }

  internal::StoreBinding binding_;
};

}  // namespace weir
