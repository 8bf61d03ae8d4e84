#pragma once

#include <weir/state/described_json.h>
#include <weir/state/json_document.h>
#include <weir/state/serde.h>
#include <weir/state/struct_traits.h>

#include <nlohmann/json.hpp>

#include <concepts>
#include <exception>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

/// @file
/// The JSON serde.

namespace weir {

/// @cond INTERNAL
namespace internal {

// False if an aggregate has more members than its declaration lists. The elements of an array would
// count as members, and the array gets an error of its own.
template <class T>
constexpr bool describes_all_members() {
  if constexpr (DeclaresMembers<T>) {
    return []<template <class...> class List, class... Members>(List<Members...>) {
      return (std::is_array_v<DescribedMember<T, Members>> || ...) ||
             !takes_members<T>(std::make_index_sequence<sizeof...(Members) + 1>());
    }(boost::describe::describe_members<T, boost::describe::mod_any_access>());
  } else {
    return true;
  }
}

// Whether reading the JSON of a value is known to give the same value. Depth ends a recursive type.
template <class T, bool Reflects = false, int Depth = 6>
constexpr bool is_lossless_json() {
  if constexpr (Depth == 0 || requires { typename T::hasher; }) {  // its order would change
    return false;
  } else if constexpr (kIsOptional<T> || JsonContainer<T> ||
                       (kIsTupleLike<T> && std::ranges::range<T>)) {
    using Element = typename T::value_type;
    return !(kIsOptional<T> && kIsOptional<Element>) &&
           is_lossless_json<Element, Reflects, Depth - 1>();
  } else if constexpr (kIsTupleLike<T>) {
    return []<std::size_t... Index>(std::index_sequence<Index...> /*indexes*/) {
      return (is_lossless_json<std::remove_const_t<std::tuple_element_t<Index, T>>, Reflects,
                               Depth - 1>() &&
              ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else if constexpr (DescribedStruct<T, Reflects> && std::is_aggregate_v<T>) {
    return describes_all_members<T>() &&
           []<template <class...> class List, class... Members>(List<Members...>) {
             return (is_lossless_json<std::remove_cv_t<DescribedMember<T, Members>>,
                                      !DeclaresMembers<T>, Depth - 1>() &&
                     ...);
           }(description_of<T>());
  } else {
    return (JsonScalar<T> && (!std::is_arithmetic_v<T> || sizeof(T) <= sizeof(double))) ||
           DescribedEnum<T, Reflects>;
  }
}

}  // namespace internal
/// @endcond

#ifdef __cpp_impl_reflection
/// Makes a struct JSON, like `WEIR_JSON`. The structs and enums in it need no declaration.
///
/// @code
/// struct [[=weir::json]] Order { std::string item; std::int64_t cents; };
/// @endcode
inline constexpr internal::JsonAnnotation json;

/// Gives a member or an enumerator another name in JSON and CSV, like `WEIR_JSON_NAME`.
///
/// @code
/// struct [[=weir::json]] Air { [[=weir::json_name("CO(GT)")]] double co; };
/// @endcode
consteval internal::JsonNameAnnotation json_name(std::string_view name) {
  return {std::define_static_string(name)};
}
#endif

/// Serializes a struct that is declared with Boost.Describe as compact UTF-8 JSON with sorted
/// object keys.
///
/// @code
/// struct Order { std::string item; std::int64_t cents; };
/// BOOST_DESCRIBE_STRUCT(Order, (), (item, cents))
/// template <> struct weir::Serde<Order> : weir::JsonSerde<Order> {};
/// @endcode
///
/// Any type that `nlohmann::json` can convert works too, but is slower. A type that has both uses
/// its `nlohmann::json` conversion. See `docs/reference/serdes.md`.
template <class T>
struct JsonSerde {
  static constexpr std::string_view kName = "json";  ///< The name of the serde.
  static constexpr bool kIsNeverEmpty = true;        ///< A serialized value is never empty.
  using InPlaceSerde = JsonSerde;  ///< The class that declares `read()` and `read_into()`.

  /// Returns the type layout, which an application records to detect a changed type.
  static std::string type_layout() {
    if constexpr (internal::has_described_struct<T>()) {
      return internal::json_layout(internal::json_shape_of<T>());
    } else {
      return std::string(kName);
    }
  }

  /// Appends the value as JSON.
  ///
  /// Errors: Throws SerdeError for invalid UTF-8, an enum value without a name, and more than 256
  /// levels of nesting. NaN and infinity are strings in a described struct, and otherwise errors.
  static void write(const T& value, std::string& out) {
    if constexpr (internal::has_described_struct<T>()) {
      internal::write_shaped_json(internal::json_shape_of<T>(), &value, out);
    } else {
      try {
        internal::write_json_document(value, out);
      } catch (const nlohmann::json::exception& cause) {
        internal::throw_serde_error(std::string("cannot write JSON: ").append(cause.what()));
      }
    }
  }

  /// Parses a value.
  ///
  /// Errors: `kCorrupt`, with the position of a syntax error or the name of a member that is
  /// missing, of the wrong type or out of range.
  static Result<T> read(ByteView bytes) {
    if constexpr (internal::has_described_struct<T>()) {
      Result<T> value(T{});
      if (Status read = internal::read_shaped_json(bytes, internal::json_shape_of<T>(), &*value);
          !read.ok()) {
        value = std::move(read).error();
      }
      return value;
    } else if constexpr (std::is_same_v<T, nlohmann::json>) {
      return internal::parse_json_document(bytes);
    } else {
      internal::ReusedJsonDocument document;
      WEIR_TRY(document.parse(bytes));
      try {
        return internal::convert_json_document<T>(document.get());
      } catch (const std::exception& cause) {
        return Error(Errc::kCorrupt, std::string("cannot read JSON: ").append(cause.what()));
      }
    }
  }

  /// Like `read()`, but overwrites a value that was read before and reuses its memory.
  static Status read_into(ByteView bytes, T& value)
    requires(internal::has_described_struct<T>())
  {
    return internal::read_shaped_json(bytes, internal::json_shape_of<T>(), &value);
  }

  /// @cond INTERNAL
  static const internal::JsonShape& json_shape()
    requires(internal::has_described_struct<T>())
  {
    return internal::json_shape_of<T>();
  }
  static constexpr bool keeps_values() {
    return internal::has_described_struct<T>() && internal::is_lossless_json<T>();
  }
  static std::string_view member_name(T& value, const void* address)
    requires(internal::has_described_struct<T>())
  {
    return internal::member_name_in(internal::json_shape_of<T>(), &value, address);
  }
  /// @endcond
};

/// @cond INTERNAL
template <internal::MarkedJson T>
struct Serde<T> : JsonSerde<T> {};
/// @endcond

/// Serializes arbitrary JSON documents, unless the program has its own `Serde<nlohmann::json>`.
template <std::same_as<nlohmann::json> T>
struct Serde<T> : JsonSerde<T> {};

namespace internal {
template <class T, class Json>
concept HasJsonFunctions = requires(Json& document, const T& value) {
  nlohmann::to_json(document, value);
} || requires(const Json& document, T& value) { nlohmann::from_json(document, value); };
}  // namespace internal

}  // namespace weir

/// @cond INTERNAL
// Lets nlohmann::json convert a WEIR_JSON struct that has no functions for it. Any specialization of
// the program is more specific than this one.
template <weir::internal::MarkedJson T, class Enabled>
  requires(!weir::internal::HasJsonFunctions<T, nlohmann::json> &&
           !weir::internal::HasJsonFunctions<T, nlohmann::ordered_json>)
struct nlohmann::adl_serializer<T, Enabled> {
  static constexpr bool kUsesDescription = true;

  template <class Json>
  static void to_json(Json& document, const T& value) {
    std::string text;
    weir::JsonSerde<T>::write(value, text);
    document = Json::parse(text);
  }
  template <class Json>
  static void from_json(const Json& document, T& value) {
    weir::Result<T> read = weir::JsonSerde<T>::read(document.dump());
    if (!read.ok()) {
      weir::internal::throw_serde_error(std::string(read.error().message()));
    }
    value = *std::move(read);
  }
};
/// @endcond

/// Makes a struct JSON. Use it after the struct, in the same namespace, and list every member.
///
/// @code
/// struct Order { std::string item; std::int64_t cents; };
/// WEIR_JSON(Order, item, cents)
/// @endcode
///
/// A program that links `weir::reflect` can write `struct [[=weir::json]] Order` instead.
#define WEIR_JSON(Type, ...)                                                                \
  BOOST_DESCRIBE_STRUCT(Type, (), (__VA_ARGS__))                                            \
  static_assert(::weir::internal::describes_all_members<Type>(),                            \
                "WEIR_JSON must list every member of " #Type "; the others would be lost"); \
  [[maybe_unused]] inline void weir_json_marker(::std::type_identity<Type> /*type*/) {}

/// Gives a member another name in JSON and in the header of CSV. Use it next to `WEIR_JSON`.
///
/// @code
/// struct Air { double co; };
/// WEIR_JSON(Air, co)
/// WEIR_JSON_NAME(Air, co, "CO(GT)")
/// @endcode
#define WEIR_JSON_NAME(Type, member, name)                                              \
  static_assert(!::std::string_view(name).empty(), "WEIR_JSON_NAME needs a name");      \
  [[maybe_unused]] constexpr ::std::string_view weir_json_name(                         \
      const Type* /*object*/, ::weir::internal::JsonNameOf<&Type::member> /*member*/) { \
    return name;                                                                        \
  }
