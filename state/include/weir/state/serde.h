#pragma once

#include <weir/runtime/bytes.h>
#include <weir/runtime/endian.h>
#include <weir/runtime/result.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <concepts>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <stdexcept>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <variant>
#include <vector>

/// @file
/// Serialization of keys and values, and the built-in serdes.

namespace weir {

namespace internal {
template <class T>
struct DefaultSerde;
}  // namespace internal

/// The serializer and deserializer of a type. Weir selects it by type, so it is never passed as an
/// argument. Specialize it for your own types:
///
/// @code
/// template <> struct weir::Serde<Money> {
///   static constexpr std::string_view kName = "money";
///   static void write(const Money& value, std::string& out);  // appends to out
///   static Result<Money> read(ByteView bytes);                // kCorrupt for invalid bytes
/// };
/// @endcode
///
/// Serdes are built in for `std::string`, Bytes, `bool`, integers, `float`, `double` and
/// `system_clock` time points, and for the standard containers, `std::optional`, `pair`, `tuple`
/// and `variant` of types with a serde. Plain structs need `<weir/state/aggregate_serde.h>`, JSON needs
/// `<weir/state/json_serde.h>`, and Protobuf needs `<weir/state/protobuf_serde.h>`. The byte
/// layouts are in `docs/internals/formats/serde.md`.
///
/// An application records the types of its state and compares them when it starts. Declare
/// `static constexpr int kSerdeVersion = 2;` in the type or its serde when the meaning of the bytes
/// changes but `kName` and the member types do not (`docs/tasks/change.md`).
///
/// Threading: Several threads may call the functions of a serde at once.
template <class T>
struct Serde : internal::DefaultSerde<T> {};

/// The exception that a serde's `write()` throws for a value that could not be read back. Pipelines
/// and sessions treat it like an exception from a user's function.
class SerdeError : public std::invalid_argument {
 public:
  using std::invalid_argument::invalid_argument;
};

/// A type that has a Serde.
template <class T>
concept Serdeable = requires(const T& value, std::string& out, ByteView bytes) {
  { Serde<T>::kName } -> std::convertible_to<std::string_view>;
  Serde<T>::write(value, out);
  { Serde<T>::read(bytes) } -> std::same_as<Result<T>>;
};

/// Binary data, as opposed to text.
struct Bytes {
  std::string data;  ///< The bytes.
  /// Compares all members, in order.
  friend auto operator<=>(const Bytes&, const Bytes&) = default;
};

/// Stores the bytes of a string unchanged.
template <>
struct Serde<std::string> {
  static constexpr std::string_view kName = "string";  ///< The name of the serde.
  /// Appends the serialized value to `out`.
  static void write(const std::string& value, std::string& out) { out += value; }
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<std::string> read(ByteView bytes) { return std::string(bytes); }
};

/// Stores binary data unchanged.
template <>
struct Serde<Bytes> {
  static constexpr std::string_view kName = "bytes";  ///< The name of the serde.
  /// Appends the serialized value to `out`.
  static void write(const Bytes& value, std::string& out) { out += value.data; }
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<Bytes> read(ByteView bytes) { return Bytes{std::string(bytes)}; }
};

namespace internal {

// For example, "a long is 8 bytes, these are 5".
Error wrong_size(std::string_view type, std::size_t expected, std::size_t actual);
Error unexpected_null(std::string_view type);
Error malformed_value(std::string_view type, ByteView bytes);
// What to do about bytes that start with a schema registry's prefix; empty for other bytes.
std::string registry_prefix_hint(ByteView bytes);
[[noreturn]] void throw_serde_error(const std::string& message);

template <class T, class Bits>
struct FixedSerde {
  static void write(T value, std::string& out) {
    char bytes[sizeof(Bits)];
    store_be(bytes, std::bit_cast<Bits>(value));
    out.append(bytes, sizeof(bytes));
  }
  static Result<T> read_as(std::string_view type, ByteView bytes) {
    if (bytes.size() != sizeof(Bits)) [[unlikely]] {
      return wrong_size(type, sizeof(Bits), bytes.size());
    }
    return std::bit_cast<T>(load_be<Bits>(bytes.data()));
  }
};

}  // namespace internal

/// The format of Kafka's ShortSerializer: 2 bytes, big-endian.
template <>
struct Serde<std::int16_t> : internal::FixedSerde<std::int16_t, std::int16_t> {
  static constexpr std::string_view kName = "short";  ///< The name of the serde.
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<std::int16_t> read(ByteView bytes) { return read_as(kName, bytes); }
};
/// The format of Kafka's IntegerSerializer: 4 bytes, big-endian.
template <>
struct Serde<std::int32_t> : internal::FixedSerde<std::int32_t, std::int32_t> {
  static constexpr std::string_view kName = "integer";  ///< The name of the serde.
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<std::int32_t> read(ByteView bytes) { return read_as(kName, bytes); }
};
/// The format of Kafka's LongSerializer: 8 bytes, big-endian.
template <>
struct Serde<std::int64_t> : internal::FixedSerde<std::int64_t, std::int64_t> {
  static constexpr std::string_view kName = "long";  ///< The name of the serde.
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<std::int64_t> read(ByteView bytes) { return read_as(kName, bytes); }
};
/// The format of Kafka's FloatSerializer: IEEE 754, big-endian. Unlike Java's `floatToIntBits`, it
/// preserves the payload of a NaN.
template <>
struct Serde<float> : internal::FixedSerde<float, std::int32_t> {
  static constexpr std::string_view kName = "float";  ///< The name of the serde.
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<float> read(ByteView bytes) { return read_as(kName, bytes); }
};
/// The format of Kafka's DoubleSerializer: IEEE 754, big-endian.
template <>
struct Serde<double> : internal::FixedSerde<double, std::int64_t> {
  static constexpr std::string_view kName = "double";  ///< The name of the serde.
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<double> read(ByteView bytes) { return read_as(kName, bytes); }
};

/// Serializes a nullable value with the serde of `T`. An absent value has no bytes; it is the null
/// of a record or store. Use `write_nullable()` and `read_nullable()`, which handle both optional
/// and plain types.
template <Serdeable T>
struct Serde<std::optional<T>> {
  static constexpr std::string_view kName = Serde<T>::kName;  ///< The name of the serde.
  /// Appends the serialized value to `out`.
  ///
  /// Requires: `value.has_value()`.
  static void write(const std::optional<T>& value, std::string& out) {
    WEIR_ASSERT(value.has_value());
    Serde<T>::write(*value, out);
  }
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<std::optional<T>> read(ByteView bytes) {
    Result<T> value = Serde<T>::read(bytes);
    if (!value.ok()) {
      return value.error();
    }
    return std::optional<T>(std::move(value).value());
  }
};

namespace internal {
template <class T>
inline constexpr bool kIsOptional = false;
template <class T>
inline constexpr bool kIsOptional<std::optional<T>> = true;
}  // namespace internal

/// Serializes a value into `scratch`, replacing its contents, and returns a view of it. Returns
/// null for an empty `std::optional`.
template <Serdeable T>
NullableBytes write_nullable(const T& value, std::string& scratch) {
  if constexpr (internal::kIsOptional<T>) {
    if (!value.has_value()) {
      return {};
    }
  }
  scratch.clear();
  Serde<T>::write(value, scratch);
  return ByteView(scratch);
}

/// Deserializes bytes that may be null. Null yields an empty `std::optional`.
///
/// Errors: `kCorrupt` if the bytes are null and `T` is not a `std::optional`; errors of the serde.
template <Serdeable T>
Result<T> read_nullable(NullableBytes bytes) {
  if (bytes.is_null()) {
    if constexpr (internal::kIsOptional<T>) {
      return T();
    } else {
      return internal::unexpected_null(Serde<T>::kName);
    }
  }
  return Serde<T>::read(bytes.view());
}

namespace internal {

// The compiler's message names T.
template <class T>
constexpr bool require_serde() {
  constexpr bool kHasSerde = Serdeable<T>;
  if constexpr (std::is_aggregate_v<T> && std::is_class_v<T>) {
    static_assert(kHasSerde,
                  "weir::Serde<T> is missing for this struct: it needs 1 to 16 members that all "
                  "have a serde, no base class or array member, and <weir/state/aggregate_serde.h> "
                  "(part of <weir/weir.h>). Change the member, or specialise weir::Serde for the "
                  "member or the struct");
  } else {
    static_assert(kHasSerde,
                  "weir::Serde<T> is missing: use numbers, strings, time points, plain structs, or "
                  "a standard container, optional, pair, tuple or variant of those, or "
                  "specialise weir::Serde<T>");
  }
  return true;
}

std::string named_layout(std::string_view serde_name);

// "@2" if T declares version 2. Version 1 is the default and is omitted.
template <class T>
std::string version_suffix() {
  if constexpr (requires { T::kSerdeVersion; }) {
    return T::kSerdeVersion == 1 ? "" : std::string("@").append(std::to_string(T::kSerdeVersion));
  } else {
    return {};
  }
}

// The fingerprint of a type's bytes, such as "aggregate<long,string>@2" (docs/internals/formats/serde.md).
// Empty for a type without a serde.
template <class T>
std::string layout_of() {
  if constexpr (!Serdeable<T>) {
    return {};
  } else if constexpr (kIsOptional<T>) {
    return layout_of<typename T::value_type>();
  } else if constexpr (requires { Serde<T>::type_layout(); }) {
    return Serde<T>::type_layout().append(version_suffix<T>()).append(version_suffix<Serde<T>>());
  } else {
    return named_layout(Serde<T>::kName)
        .append(version_suffix<T>())
        .append(version_suffix<Serde<T>>());
  }
}

// "name<a,b>"
std::string compose_layout(std::string_view name, const std::vector<std::string>& arguments);

// Kafka's name for the type if Kafka has a serializer for it.
template <class T>
constexpr std::string_view number_name() {
  constexpr std::string_view kSigned[] = {"int8", "short", "integer", "long"};
  constexpr std::string_view kUnsigned[] = {"uint8", "uint16", "uint32", "uint64"};
  if constexpr (std::is_same_v<T, bool>) {
    return "bool";
  } else if constexpr (std::is_floating_point_v<T>) {
    return sizeof(T) == sizeof(float) ? "float" : "double";
  } else {
    return (std::is_signed_v<T> ? kSigned : kUnsigned)[std::countr_zero(sizeof(T))];
  }
}

// The serdes below are bases of the primary template, so any specialisation of Serde in a program
// takes precedence. This one has no kName: it only replaces follow-up errors with one assertion.
template <class T>
struct DefaultSerde {
  template <class U>
  static void write(const U& /*value*/, std::string& /*out*/) {
    static_assert(require_serde<T>());
  }
  template <class U = T>
  static Result<U> read(ByteView bytes) {
    static_assert(require_serde<T>());
    return malformed_value("none", bytes);
  }
};

template <class T>
  requires(std::is_integral_v<T> && sizeof(T) <= sizeof(std::int64_t))
struct DefaultSerde<T> : FixedSerde<T, T> {
  static constexpr std::string_view kName = number_name<T>();
  static std::string type_layout() { return std::string(kName); }
  static Result<T> read(ByteView bytes) { return FixedSerde<T, T>::read_as(kName, bytes); }
};

// BooleanSerializer
template <>
struct DefaultSerde<bool> {
  static constexpr std::string_view kName = "bool";
  static std::string type_layout() { return std::string(kName); }
  static void write(bool value, std::string& out) { out.push_back(value ? '\1' : '\0'); }
  static Result<bool> read(ByteView bytes);
};

// Ticks since the Unix epoch, as a long.
template <std::signed_integral Rep, class Period>
struct DefaultSerde<
    std::chrono::time_point<std::chrono::system_clock, std::chrono::duration<Rep, Period>>> {
  using Ticks = std::chrono::duration<Rep, Period>;
  using Time = std::chrono::time_point<std::chrono::system_clock, Ticks>;
  static constexpr std::string_view kName = "timestamp";
  static std::string type_layout() {
    return compose_layout(kName, {std::to_string(Period::num), std::to_string(Period::den)});
  }
  static void write(Time value, std::string& out) {
    Serde<std::int64_t>::write(value.time_since_epoch().count(), out);
  }
  static Result<Time> read(ByteView bytes) {
    WEIR_TRY_ASSIGN(const std::int64_t ticks, Serde<std::int64_t>::read_as(kName, bytes));
    if (!std::in_range<Rep>(ticks)) {
      return malformed_value(kName, bytes);
    }
    return Time(Ticks(static_cast<Rep>(ticks)));
  }
};

// An element of a container: its length + 1 as an unsigned varint (0 for null), then its bytes.
void append_element(NullableBytes element, std::string& out);
// The same for a value. `scratch` holds its bytes if they cannot be written directly.
template <class T>
void append_element_of(const T& value, std::string& out, std::string& scratch) {
  if constexpr (std::is_same_v<T, std::string>) {
    append_element(ByteView(value), out);
  } else if constexpr (std::is_same_v<T, Bytes>) {
    append_element(ByteView(value.data), out);
  } else if constexpr (std::is_same_v<T, std::int64_t>) {
    char bytes[1 + sizeof(T)] = {1 + sizeof(T)};
    store_be(bytes + 1, value);
    out.append(bytes, sizeof(bytes));
  } else {
    append_element(write_nullable<T>(value, scratch), out);
  }
}

Result<NullableBytes> take_any_element(ByteView& rest);
// Removes one element from the front of `rest`. Errors: kCorrupt.
inline Result<NullableBytes> take_element(ByteView& rest) {
  const std::size_t length = rest.empty() ? 0 : static_cast<unsigned char>(rest.front());
  if (length == 0 || length >= 0x80 || length > rest.size()) {
    return take_any_element(rest);
  }
  const ByteView element(rest.data() + 1, length - 1);
  rest.remove_prefix(length);
  return NullableBytes(element);
}

template <class T>
Result<T> read_element(ByteView& rest) {
  WEIR_TRY_ASSIGN(const NullableBytes element, take_element(rest));
  return read_nullable<T>(element);
}

// Containers of one kind have the same bytes and layout, so a program can change between them.
template <class Sequence>
struct SequenceSerde {
  using T = typename Sequence::value_type;
  static constexpr std::string_view kName = "vector";
  static std::string type_layout() { return compose_layout(kName, {layout_of<T>()}); }
  static void write(const Sequence& values, std::string& out) {
    std::string scratch;
    for (auto&& value : values) {
      append_element_of<T>(value, out, scratch);
    }
  }
  static Result<Sequence> read(ByteView bytes) {
    Sequence values;
    while (!bytes.empty()) {
      WEIR_TRY_ASSIGN(T value, read_element<T>(bytes));
      if constexpr (requires { typename Sequence::key_type; }) {
        values.insert(values.end(), std::move(value));
      } else {
        values.push_back(std::move(value));
      }
    }
    return values;
  }
};

// Equal containers must have equal bytes, so the elements of a hashed one are sorted by theirs.
template <class Container, class Append>
void append_in_order(const Container& elements, std::string& out, Append append) {
  if constexpr (requires { typename Container::hasher; }) {
    std::vector<std::string> encoded;
    encoded.reserve(elements.size());
    for (const auto& element : elements) {
      append(element, encoded.emplace_back());
    }
    std::sort(encoded.begin(), encoded.end());
    for (const std::string& element : encoded) {
      out += element;
    }
  } else {
    for (const auto& element : elements) {
      append(element, out);
    }
  }
}

template <class Set>
struct SetSerde {
  using T = typename Set::value_type;
  static constexpr std::string_view kName = "set";
  static std::string type_layout() { return compose_layout(kName, {layout_of<T>()}); }
  static void write(const Set& values, std::string& out) {
    std::string scratch;
    append_in_order(values, out, [&scratch](const T& value, std::string& to) {
      append_element_of(value, to, scratch);
    });
  }
  static Result<Set> read(ByteView bytes) {
    Set values;
    for (ByteView rest = bytes; !rest.empty();) {
      WEIR_TRY_ASSIGN(T value, read_element<T>(rest));
      const std::size_t size = values.size();
      values.insert(values.end(), std::move(value));
      if (values.size() == size) {
        return malformed_value(kName, bytes);
      }
    }
    return values;
  }
};

template <class Map>
struct MapSerde {
  using K = typename Map::key_type;
  using V = typename Map::mapped_type;
  static constexpr std::string_view kName = "map";
  static std::string type_layout() {
    return compose_layout(kName, {layout_of<K>(), layout_of<V>()});
  }
  static void write(const Map& entries, std::string& out) {
    std::string scratch;
    append_in_order(entries, out, [&scratch](const auto& entry, std::string& to) {
      append_element_of(entry.first, to, scratch);
      append_element_of(entry.second, to, scratch);
    });
  }
  static Result<Map> read(ByteView bytes) {
    Map entries;
    for (ByteView rest = bytes; !rest.empty();) {
      WEIR_TRY_ASSIGN(K key, read_element<K>(rest));
      WEIR_TRY_ASSIGN(V value, read_element<V>(rest));
      const std::size_t size = entries.size();
      entries.emplace_hint(entries.end(), std::move(key), std::move(value));
      if (entries.size() == size) {
        return malformed_value(kName, bytes);
      }
    }
    return entries;
  }
};

// The same as a vector of pairs. Entries with equal keys keep their order.
template <class K, class V, class Compare>
struct MultimapSerde {
  using Multimap = std::multimap<K, V, Compare>;
  using Entries = SequenceSerde<std::vector<std::pair<K, V>>>;
  static constexpr std::string_view kName = Entries::kName;
  static std::string type_layout() { return Entries::type_layout(); }
  static void write(const Multimap& entries, std::string& out) {
    Entries::write({entries.begin(), entries.end()}, out);
  }
  static Result<Multimap> read(ByteView bytes) {
    WEIR_TRY_ASSIGN(const auto entries, Entries::read(bytes));
    return Multimap(entries.begin(), entries.end());
  }
};

template <Serdeable T>
struct DefaultSerde<std::vector<T>> : SequenceSerde<std::vector<T>> {};
template <Serdeable T>
struct DefaultSerde<std::deque<T>> : SequenceSerde<std::deque<T>> {};
template <Serdeable T>
struct DefaultSerde<std::list<T>> : SequenceSerde<std::list<T>> {};
template <Serdeable T, class Compare>
struct DefaultSerde<std::multiset<T, Compare>> : SequenceSerde<std::multiset<T, Compare>> {};
template <Serdeable K, Serdeable V, class Compare>
struct DefaultSerde<std::multimap<K, V, Compare>> : MultimapSerde<K, V, Compare> {};
template <Serdeable T, class Compare>
struct DefaultSerde<std::set<T, Compare>> : SetSerde<std::set<T, Compare>> {};
template <Serdeable T, class Hash, class Equal>
struct DefaultSerde<std::unordered_set<T, Hash, Equal>>
    : SetSerde<std::unordered_set<T, Hash, Equal>> {};
template <Serdeable K, Serdeable V, class Compare>
struct DefaultSerde<std::map<K, V, Compare>> : MapSerde<std::map<K, V, Compare>> {};
template <Serdeable K, Serdeable V, class Hash, class Equal>
struct DefaultSerde<std::unordered_map<K, V, Hash, Equal>>
    : MapSerde<std::unordered_map<K, V, Hash, Equal>> {};

template <Serdeable A, Serdeable B>
struct DefaultSerde<std::pair<A, B>> {
  static constexpr std::string_view kName = "pair";
  static std::string type_layout() {
    return compose_layout(kName, {layout_of<A>(), layout_of<B>()});
  }
  static void write(const std::pair<A, B>& value, std::string& out) {
    std::string scratch;
    append_element_of(value.first, out, scratch);
    append_element_of(value.second, out, scratch);
  }
  static Result<std::pair<A, B>> read(ByteView bytes) {
    ByteView rest = bytes;
    WEIR_TRY_ASSIGN(A first, read_element<A>(rest));
    WEIR_TRY_ASSIGN(B second, read_element<B>(rest));
    if (!rest.empty()) {
      return malformed_value(kName, bytes);
    }
    return std::pair<A, B>(std::move(first), std::move(second));
  }
};

template <Serdeable... T>
  requires(sizeof...(T) > 0)
struct DefaultSerde<std::tuple<T...>> {
  using Tuple = std::tuple<T...>;
  static constexpr std::string_view kName = "tuple";
  static std::string type_layout() { return compose_layout(kName, {layout_of<T>()...}); }
  static void write(const Tuple& value, std::string& out) {
    std::string scratch;
    std::apply([&](const T&... part) { (append_element_of(part, out, scratch), ...); }, value);
  }
  static Result<Tuple> read(ByteView bytes) { return read_after(bytes, bytes); }

 private:
  // Reads the elements that follow `earlier`. No element needs a default constructor.
  template <class... Earlier>
  static Result<Tuple> read_after(ByteView bytes, ByteView rest, Earlier&&... earlier) {
    if constexpr (sizeof...(Earlier) < sizeof...(T)) {
      using Next = std::tuple_element_t<sizeof...(Earlier), Tuple>;
      WEIR_TRY_ASSIGN(Next next, read_element<Next>(rest));
      return read_after(bytes, rest, std::forward<Earlier>(earlier)..., std::move(next));
    } else {
      if (!rest.empty()) {
        return malformed_value(kName, bytes);
      }
      return Tuple(std::forward<Earlier>(earlier)...);
    }
  }
};

// The index of the alternative as one byte, then the alternative as an element.
template <Serdeable... T>
  requires(sizeof...(T) <= UINT8_MAX)
struct DefaultSerde<std::variant<T...>> {
  using Variant = std::variant<T...>;
  static constexpr std::string_view kName = "variant";
  static std::string type_layout() { return compose_layout(kName, {layout_of<T>()...}); }
  static void write(const Variant& value, std::string& out) {
    std::string scratch;
    const NullableBytes bytes =
        std::visit([&](const auto& held) { return write_nullable(held, scratch); }, value);
    out.push_back(static_cast<char>(value.index()));
    append_element(bytes, out);
  }
  static Result<Variant> read(ByteView bytes) { return read_from<0>(bytes); }

 private:
  template <std::size_t Index>
  static Result<Variant> read_from(ByteView bytes) {
    if constexpr (Index < sizeof...(T)) {
      if (!bytes.starts_with(static_cast<char>(Index))) {
        return read_from<Index + 1>(bytes);
      }
      using Held = std::variant_alternative_t<Index, Variant>;
      ByteView rest = bytes.substr(1);
      WEIR_TRY_ASSIGN(Held held, read_element<Held>(rest));
      if (rest.empty()) {
        return Variant(std::in_place_index<Index>, std::move(held));
      }
    }
    return malformed_value(kName, bytes);
  }
};

}  // namespace internal

}  // namespace weir
