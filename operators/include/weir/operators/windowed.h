#pragma once

#include <weir/operators/internal/exact_time.h>
#include <weir/runtime/types.h>
#include <weir/state/serde.h>
#include <weir/state/topic_serde.h>

#include <compare>
#include <cstddef>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

/// @file
/// The keys of windowed results and their serdes.

namespace weir {

/// The key of a result of TimeWindows.
///
/// As in Kafka Streams, the end is not serialized. In a key that was read from a topic or a KvStore
/// it is `kNoTimestamp`, and `TimeWindows::end_of()` computes it.
template <class K>
struct Windowed {
  K key;                ///< The record key.
  Timestamp start = 0;  ///< The start of the window, inclusive.
  /// The end of the window. It is exclusive, except in sliding windows.
  Timestamp end = kNoTimestamp;

  /// Returns `start` as a point in time.
  std::chrono::sys_time<std::chrono::milliseconds> start_time() const {
    return internal::to_time_point(start);
  }
  /// Returns `end` as a point in time.
  std::chrono::sys_time<std::chrono::milliseconds> end_time() const {
    return internal::to_time_point(end);
  }

  ///@{
  /// Compares the key and then the start. The end is ignored.
  friend bool operator==(const Windowed& a, const Windowed& b) {
    return a.key == b.key && a.start == b.start;
  }
  friend bool operator<(const Windowed& a, const Windowed& b) {
    return std::tie(a.key, a.start) < std::tie(b.key, b.start);
  }
  ///@}
};

/// The key of a result of SessionWindows.
template <class K>
struct SessionWindowed {
  K key;                ///< The record key.
  Timestamp start = 0;  ///< The timestamp of the session's first record.
  Timestamp end = 0;    ///< The timestamp of its last record.

  /// Returns `start` as a point in time.
  std::chrono::sys_time<std::chrono::milliseconds> start_time() const {
    return internal::to_time_point(start);
  }
  /// Returns `end` as a point in time.
  std::chrono::sys_time<std::chrono::milliseconds> end_time() const {
    return internal::to_time_point(end);
  }

  /// Compares all members, in order.
  friend auto operator<=>(const SessionWindowed&, const SessionWindowed&) = default;
};

/// The format of Kafka's TimeWindowedSerializer: the key, followed by the start as an int64.
template <Serdeable K>
struct Serde<Windowed<K>> {
  static constexpr std::string_view kName = "windowed";  ///< The name of the serde.
  /// Returns the type layout, which an application records to detect a changed type.
  static std::string type_layout() {
    return internal::compose_layout(kName, {internal::layout_of<K>()});
  }
  /// Appends the serialized value to `out`.
  static void write(const Windowed<K>& value, std::string& out) {
    Serde<K>::write(value.key, out);
    Serde<Timestamp>::write(value.start, out);
  }
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<Windowed<K>> read(ByteView bytes) { return read_with(bytes, nullptr); }

  /// Appends the value to `out` in its format for the topic of `context`.
  static Status write(const Windowed<K>& value, std::string& out, SerdeContext& context)
    requires ContextSerdeable<K>
  {
    WEIR_TRY(Serde<K>::write(value.key, out, context));
    Serde<Timestamp>::write(value.start, out);
    return {};
  }
  /// Deserializes a value that was read from the topic of `context`.
  static Result<Windowed<K>> read(ByteView bytes, SerdeContext& context)
    requires ContextSerdeable<K>
  {
    return read_with(bytes, &context);
  }
  /// Prepares to write to the topic of `context`. It is called at startup.
  static Status prepare_output(SerdeContext& context) {
    return internal::prepare_field<K>(&context);
  }

 private:
  static Result<Windowed<K>> read_with(ByteView bytes, SerdeContext* context) {
    if (bytes.size() < sizeof(Timestamp)) {
      return internal::malformed_value(kName, bytes);
    }
    const std::size_t size = bytes.size() - sizeof(Timestamp);
    WEIR_TRY_ASSIGN(K key, internal::read_field<K>(bytes.substr(0, size), context));
    return Windowed<K>{std::move(key), load_be<Timestamp>(bytes.data() + size)};
  }
};

/// The format of Kafka's SessionWindowedSerializer: the key, followed by the end and the start as
/// int64.
template <Serdeable K>
struct Serde<SessionWindowed<K>> {
  static constexpr std::string_view kName = "session_windowed";  ///< The name of the serde.
  /// Returns the type layout, which an application records to detect a changed type.
  static std::string type_layout() {
    return internal::compose_layout(kName, {internal::layout_of<K>()});
  }
  /// Appends the serialized value to `out`.
  static void write(const SessionWindowed<K>& value, std::string& out) {
    Serde<K>::write(value.key, out);
    Serde<Timestamp>::write(value.end, out);
    Serde<Timestamp>::write(value.start, out);
  }
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<SessionWindowed<K>> read(ByteView bytes) { return read_with(bytes, nullptr); }

  /// Appends the value to `out` in its format for the topic of `context`.
  static Status write(const SessionWindowed<K>& value, std::string& out, SerdeContext& context)
    requires ContextSerdeable<K>
  {
    WEIR_TRY(Serde<K>::write(value.key, out, context));
    Serde<Timestamp>::write(value.end, out);
    Serde<Timestamp>::write(value.start, out);
    return {};
  }
  /// Deserializes a value that was read from the topic of `context`.
  static Result<SessionWindowed<K>> read(ByteView bytes, SerdeContext& context)
    requires ContextSerdeable<K>
  {
    return read_with(bytes, &context);
  }
  /// Prepares to write to the topic of `context`. It is called at startup.
  static Status prepare_output(SerdeContext& context) {
    return internal::prepare_field<K>(&context);
  }

 private:
  static Result<SessionWindowed<K>> read_with(ByteView bytes, SerdeContext* context) {
    if (bytes.size() < 2 * sizeof(Timestamp)) {
      return internal::malformed_value(kName, bytes);
    }
    const std::size_t size = bytes.size() - (2 * sizeof(Timestamp));
    WEIR_TRY_ASSIGN(K key, internal::read_field<K>(bytes.substr(0, size), context));
    return SessionWindowed<K>{std::move(key),
                              load_be<Timestamp>(bytes.data() + size + sizeof(Timestamp)),
                              load_be<Timestamp>(bytes.data() + size)};
  }
};

namespace internal {
template <class K>
inline constexpr bool kIsWindowed = false;
template <class K>
inline constexpr bool kIsWindowed<Windowed<K>> = true;
template <class K>
inline constexpr bool kIsWindowed<SessionWindowed<K>> = true;
}  // namespace internal

}  // namespace weir
