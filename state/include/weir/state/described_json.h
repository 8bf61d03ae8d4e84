#pragma once

#include <weir/state/decimal.h>
#include <weir/state/description.h>
#include <weir/state/epoch.h>
#include <weir/state/json_document.h>
#include <weir/state/json_shape.h>
#include <weir/state/serde.h>

#include <algorithm>
#include <array>
#include <bit>
#include <chrono>
#include <concepts>
#include <ranges>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

/// @file
/// Internal: builds the JSON description of a type from its Boost.Describe declaration or by
/// reflection.
///
/// The parameter `Reflects` is true for the members of a reflected struct and for their elements.
/// Only there do plain structs and enums get a description, so that their bytes elsewhere do not
/// depend on the compiler's options.

NLOHMANN_JSON_NAMESPACE_BEGIN
namespace detail {
// Only argument-dependent lookup finds it.
template <class T>
void weir_finds_json_details(const T& value);
}  // namespace detail
NLOHMANN_JSON_NAMESPACE_END

namespace weir::internal {

// Converts implicitly, to find a program's from_json() but not those of nlohmann::json itself.
struct JsonProbe {
  operator const nlohmann::json&() const;  // NOLINT(google-explicit-constructor)
};

// Since nlohmann-json 3.11.3, a container of JSON values also finds the library's own templates,
// which do not compile with a JsonProbe. Braces exclude all templates.
template <class T>
concept FindsJsonDetails = requires(const T& value) { weir_finds_json_details(value); };
template <class T>
concept HasOwnFromJson = (FindsJsonDetails<T> && requires(T& value) { from_json({}, value); }) ||
                         (!FindsJsonDetails<T> &&
                          requires(const JsonProbe& probe, T& value) { from_json(probe, value); });

// Only the primary template converts values of other types.
template <class T>
concept HasOwnJsonSerializer = !requires(nlohmann::json& document, const std::string& text) {
  nlohmann::adl_serializer<T>::to_json(document, text);
};

template <class T, bool Reflects>
concept DescribedEnum =
    (DeclaresEnumerators<T> || (Reflects && ReflectedEnum<T> && !HasOwnJsonSerializer<T>)) &&
    !HasOwnFromJson<T>;

template <class T>
concept ConvertedFromJson = requires(const nlohmann::json& document, T& value) {
  nlohmann::adl_serializer<T>::from_json(document, value);
} || requires(const nlohmann::json& document) { nlohmann::adl_serializer<T>::from_json(document); };

template <class T>
concept ConvertedToJson = requires(nlohmann::json& document, const T& value) {
  nlohmann::adl_serializer<T>::to_json(document, value);
};

// A conversion that the program defines takes precedence. That of WEIR_JSON uses the description.
template <class T>
concept UsesJsonDescription = requires { nlohmann::adl_serializer<T>::kUsesDescription; } ||
                              (!ConvertedFromJson<T> && !ConvertedToJson<T>);

template <class T, bool Reflects = false>
concept DescribedStruct =
    (DeclaresMembers<T> || AnnotatedJson<T> || (Reflects && ReflectedStruct<T>)) &&
    UsesJsonDescription<T>;

template <class T>
inline constexpr bool kIsDuration = false;
template <std::integral Rep, class Period>
inline constexpr bool kIsDuration<std::chrono::duration<Rep, Period>> = true;

template <class T>
inline constexpr bool kIsSystemTime = false;
template <std::signed_integral Rep, class Period>
inline constexpr bool kIsSystemTime<std::chrono::sys_time<std::chrono::duration<Rep, Period>>> =
    true;

template <class T>
inline constexpr bool kIsTupleLike = false;
template <class... T>
inline constexpr bool kIsTupleLike<std::tuple<T...>> = true;
template <class A, class B>
inline constexpr bool kIsTupleLike<std::pair<A, B>> = true;
template <class T, std::size_t Size>
inline constexpr bool kIsTupleLike<std::array<T, Size>> = true;

// A container of the standard library's kind, for which the program defines no conversion.
template <class T>
concept JsonContainer = !std::same_as<T, std::string> && !std::same_as<T, nlohmann::json> &&
                        !std::same_as<T, nlohmann::ordered_json> && !HasOwnFromJson<T> &&
                        requires(T& container, typename T::value_type element) {
                          typename T::allocator_type;
                          container.clear();
                          container.insert(container.end(), std::move(element));
                        };

// Whether T is a described struct, or is composed of standard types and at least one such struct.
template <class T>
constexpr bool has_described_struct() {
  if constexpr (kIsOptional<T> || JsonContainer<T>) {
    return has_described_struct<typename T::value_type>();
  } else if constexpr (kIsTupleLike<T>) {
    return []<std::size_t... Index>(std::index_sequence<Index...> /*indexes*/) {
      return (has_described_struct<std::remove_const_t<std::tuple_element_t<Index, T>>>() || ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else {
    return DescribedStruct<T>;
  }
}

template <class T>
concept JsonScalar = std::is_arithmetic_v<T> || std::same_as<T, std::string> || kIsDuration<T> ||
                     kIsSystemTime<T> || kIsDecimal<T> || kIsEpoch<T>;

template <class T>
concept ConvertedJson =
    nlohmann::detail::is_basic_json<T>::value || (ConvertedFromJson<T> && ConvertedToJson<T>);

// Whether a member can have the type T. A struct checks its own members. Depth ends a container
// that contains itself.
template <class T, bool Reflects, int Depth = 16>
constexpr bool is_json_member() {
  if constexpr (std::is_const_v<T> || std::is_array_v<T>) {
    return false;
  } else if constexpr (Depth == 0 || JsonScalar<T> || DescribedEnum<T, Reflects> ||
                       DescribedStruct<T, Reflects>) {
    return true;
  } else if constexpr (kIsOptional<T> || JsonContainer<T> ||
                       (kIsTupleLike<T> && std::ranges::range<T>)) {
    return is_json_member<typename T::value_type, Reflects, Depth - 1>();
  } else if constexpr (kIsTupleLike<T>) {
    return []<std::size_t... Index>(std::index_sequence<Index...> /*indexes*/) {
      return (is_json_member<std::remove_const_t<std::tuple_element_t<Index, T>>, Reflects,
                             Depth - 1>() &&
              ...);
    }(std::make_index_sequence<std::tuple_size_v<T>>());
  } else {
    return ConvertedJson<T>;
  }
}

// The compiler's spelling of T. A deduced return type keeps aliases out of g++'s signature.
template <class T>
constexpr auto spelled_type() {
  const std::string_view signature = __PRETTY_FUNCTION__;
  const std::size_t begin = signature.find("T = ") + 4;
  return std::string(signature.substr(begin, signature.size() - 1 - begin));
}

template <class T, class Member>
constexpr std::string refusal_of_member(std::string_view name) {
  return spelled_type<T>().append("::").append(name) + " has the type " + spelled_type<Member>() +
         ", which JSON cannot hold: use a type of docs/reference/serdes.md, declare a struct with "
         "WEIR_JSON, or define to_json() and from_json()";
}

template <class T, bool Reflects = false>
const JsonShape& json_shape_of();

template <class T>
constexpr auto json_number_of(const T& value) {
  if constexpr (kIsSystemTime<T>) {
    return value.time_since_epoch().count();
  } else if constexpr (kIsDuration<T>) {
    return value.count();
  } else if constexpr (std::is_enum_v<T>) {
    return static_cast<std::underlying_type_t<T>>(value);
  } else {
    return value;
  }
}

template <class T>
constexpr JsonShape json_number_shape(JsonShape::Kind kind) {
  using Number = decltype(json_number_of(std::declval<T>()));
  using Wide =
      std::conditional_t<std::is_floating_point_v<Number>, double,
                         std::conditional_t<std::is_signed_v<Number>, std::int64_t, std::uint64_t>>;
  JsonShape shape{.kind = kind, .size = sizeof(Number), .is_signed = std::is_signed_v<Number>};
  shape.is_character = std::is_same_v<T, char>;
  shape.load = [](const void* value) {
    return std::bit_cast<std::uint64_t>(
        static_cast<Wide>(json_number_of(*static_cast<const T*>(value))));
  };
  shape.store = [](void* value, std::uint64_t bits) {
    const auto number = static_cast<Number>(std::bit_cast<Wide>(bits));
    if constexpr (kIsSystemTime<T>) {
      *static_cast<T*>(value) = T(typename T::duration(number));
    } else {
      *static_cast<T*>(value) = static_cast<T>(number);
    }
  };
  if constexpr (kIsSystemTime<T> || kIsDuration<T>) {
    shape.tick_numerator = T::period::num;
    shape.tick_denominator = T::period::den;
  }
  return shape;
}

template <class T>
constexpr JsonShape json_scaled_shape() {
  static_assert(sizeof(T) == sizeof(std::int64_t) && std::is_trivially_copyable_v<T>);
  JsonShape shape{.kind = JsonShape::Kind::kDecimal, .size = sizeof(T), .is_signed = true};
  if constexpr (kIsEpoch<T>) {
    shape.kind = JsonShape::Kind::kEpoch;
    shape.tick_numerator = T::period::num;
    shape.tick_denominator = T::period::den;
    while (power_of_ten(shape.scale) * T::CountPeriod::den < T::period::den) {
      ++shape.scale;
    }
  } else {
    shape.scale = T::kScale;
  }
  return shape;
}

template <class Described>
constexpr std::string_view json_name_of() {
  if constexpr (requires { Described::json_name; }) {
    return Described::json_name;
  } else {
    return Described::name;
  }
}

template <template <class...> class List, class... Described>
constexpr auto json_enumerators(List<Described...> /*enumerators*/) {
  return std::array<JsonEnumerator, sizeof...(Described)>{JsonEnumerator{
      json_name_of<Described>(), static_cast<std::uint64_t>(json_number_of(Described::value))}...};
}

template <class T>
inline constexpr auto kJsonEnumerators = json_enumerators(description_of<T>());

// Selects the function that WEIR_JSON_NAME declares, which argument-dependent lookup finds.
template <auto Pointer>
struct JsonNameOf {};

template <class T, class Described>
constexpr JsonMember json_member() {
  std::string_view name = json_name_of<Described>();
  using NameOf = JsonNameOf<Described::pointer>;
  if constexpr (requires(const T* object) { weir_json_name(object, NameOf()); }) {
    name = weir_json_name(static_cast<const T*>(nullptr), NameOf());
  }
  using Member = DescribedMember<T, Described>;
  if constexpr (is_json_member<Member, !DeclaresMembers<T>>()) {
    return {name, json_shape_of<Member, !DeclaresMembers<T>>,
            [](void* object) -> void* { return &(static_cast<T*>(object)->*Described::pointer); },
            std::is_convertible_v<decltype(Described::pointer), Member T::*>};
  } else {
    // g++ and clang accept a computed message before C++26.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wc++26-extensions"
    static_assert(false, refusal_of_member<T, Member>(Described::name));
#pragma GCC diagnostic pop
    return {.name = name};
  }
}

template <class T, template <class...> class List, class... Described>
constexpr auto json_members(List<Described...> /*members*/) {
  static_assert(sizeof...(Described) <= kJsonMembersMax, "JsonSerde supports at most 256 members");
  std::array<JsonMember, sizeof...(Described)> members{json_member<T, Described>()...};
  std::uint8_t position = 0;
  for (JsonMember& member : members) {
    member.position = position++;
  }
  std::ranges::sort(members, {}, &JsonMember::name);
  return members;
}

template <class T>
inline constexpr auto kJsonMembers = json_members<T>(description_of<T>());

template <class T>
constexpr bool has_unique_json_names() {
  return std::ranges::adjacent_find(kJsonMembers<T>, {}, &JsonMember::name) ==
         kJsonMembers<T>.end();
}

template <class T>
inline constinit JsonLabels json_labels;

template <class T, std::size_t Index>
void* locate_tuple_element(void* tuple) {
  return &std::get<Index>(*static_cast<T*>(tuple));
}

template <class T, bool Reflects>
inline constexpr auto kJsonTupleElements =
    []<std::size_t... Index>(std::index_sequence<Index...> /*indexes*/) {
      return std::array<JsonMember, sizeof...(Index)>{
          JsonMember{{},
                     json_shape_of<std::tuple_element_t<Index, T>, Reflects>,
                     locate_tuple_element<T, Index>}...};
    }(std::make_index_sequence<std::tuple_size_v<T>>());

template <class T>
void* without_const(const T& value) {
  return const_cast<T*>(&value);
}

template <class T, bool Reflects>
constexpr JsonShape json_optional_shape() {
  JsonShape shape{.kind = JsonShape::Kind::kOptional,
                  .element = json_shape_of<typename T::value_type, Reflects>};
  shape.clear = [](void* optional) { static_cast<T*>(optional)->reset(); };
  shape.engage = [](void* optional) -> void* {
    T& value = *static_cast<T*>(optional);
    return value.has_value() ? &*value : &value.emplace();
  };
  shape.peek = [](void* optional) -> void* {
    T& value = *static_cast<T*>(optional);
    return value.has_value() ? &*value : nullptr;
  };
  shape.add = [](void* optional, JsonElementVisitor& visitor) {
    return visitor.visit(nullptr, &static_cast<T*>(optional)->emplace());
  };
  shape.each = [](const void* optional, JsonElementVisitor& visitor) {
    if (const T& value = *static_cast<const T*>(optional)) {
      visitor.visit(nullptr, without_const(*value));
    }
  };
  return shape;
}

template <class T>
inline constexpr bool kIsHashed = requires { typename T::hasher; };

template <class T>
inline constexpr bool kIsPlainVector = false;
template <class Element>
inline constexpr bool kIsPlainVector<std::vector<Element>> =
    std::is_default_constructible_v<Element> && !std::is_same_v<Element, bool>;

template <class T, bool Reflects>
constexpr JsonShape json_sequence_shape() {
  using Element = typename T::value_type;
  JsonShape shape{.kind = JsonShape::Kind::kSequence, .element = json_shape_of<Element, Reflects>};
  shape.clear = [](void* container) { static_cast<T*>(container)->clear(); };
  shape.add = [](void* container, JsonElementVisitor& visitor) {
    T& elements = *static_cast<T*>(container);
    Element element{};
    const bool is_read = visitor.visit(nullptr, &element);
    elements.insert(elements.end(), std::move(element));
    return is_read;
  };
  if constexpr (kIsPlainVector<T>) {
    shape.engage = [](void* container) -> void* {
      return &static_cast<T*>(container)->emplace_back();
    };
    shape.count = [](void* container, std::size_t& size) -> void* {
      size = static_cast<T*>(container)->size();
      return static_cast<T*>(container)->data();
    };
    shape.resize = [](void* container, std::size_t size) -> void* {
      static_cast<T*>(container)->resize(size);
      return static_cast<T*>(container)->data();
    };
  }
  shape.is_hashed = kIsHashed<T>;
  shape.each = [](const void* container, JsonElementVisitor& visitor) {
    for (auto&& element : *static_cast<const T*>(container)) {
      if (!visitor.visit(nullptr, without_const<Element>(element))) {
        return;
      }
    }
  };
  return shape;
}

template <class T, bool Reflects>
constexpr JsonShape json_map_shape() {
  using Key = typename T::key_type;
  using Value = typename T::mapped_type;
  JsonShape shape{.kind = JsonShape::Kind::kMap,
                  .key = json_shape_of<Key, Reflects>,
                  .element = json_shape_of<Value, Reflects>};
  shape.is_hashed = kIsHashed<T>;
  shape.clear = [](void* map) { static_cast<T*>(map)->clear(); };
  shape.add = [](void* map, JsonElementVisitor& visitor) {
    Key key{};
    Value value{};
    const bool is_read = visitor.visit(&key, &value);
    static_cast<T*>(map)->insert_or_assign(std::move(key), std::move(value));
    return is_read;
  };
  shape.each = [](const void* map, JsonElementVisitor& visitor) {
    for (const auto& [key, value] : *static_cast<const T*>(map)) {
      if (!visitor.visit(without_const(key), without_const(value))) {
        return;
      }
    }
  };
  return shape;
}

template <class T>
constexpr JsonShape json_converted_shape() {
  JsonShape shape{.kind = JsonShape::Kind::kConverted};
  static_assert(ConvertedJson<T>,
                "JsonSerde cannot read and write this element type: declare it with "
                "BOOST_DESCRIBE_STRUCT, or define to_json() and from_json() for it");
  if constexpr (ConvertedJson<T>) {
    shape.from_document = [](const nlohmann::json& document, void* value) -> Status {
      WEIR_TRY_ASSIGN(*static_cast<T*>(value), convert_json_document<T>(document));
      return {};
    };
    shape.to_document = [](const void* value) {
      return nlohmann::json(*static_cast<const T*>(value));
    };
  }
  return shape;
}

template <class T, bool Reflects>
constexpr JsonShape make_json_shape() {
  using Kind = JsonShape::Kind;
  if constexpr (std::same_as<T, bool>) {
    return {.kind = Kind::kBool};
  } else if constexpr (std::same_as<T, std::string>) {
    return {.kind = Kind::kString};
  } else if constexpr (std::integral<T> || kIsDuration<T>) {
    return json_number_shape<T>(Kind::kInteger);
  } else if constexpr (kIsSystemTime<T>) {
    return json_number_shape<T>(Kind::kTime);
  } else if constexpr (std::floating_point<T>) {
    return json_number_shape<T>(Kind::kFloat);
  } else if constexpr (kIsDecimal<T> || kIsEpoch<T>) {
    return json_scaled_shape<T>();
  } else if constexpr (DescribedEnum<T, Reflects>) {
    JsonShape shape = json_number_shape<T>(Kind::kEnum);
    shape.enumerators = kJsonEnumerators<T>;
    return shape;
  } else if constexpr (kIsOptional<T>) {
    return json_optional_shape<T, Reflects>();
  } else if constexpr (kIsTupleLike<T>) {
    return {.kind = Kind::kTuple, .members = kJsonTupleElements<T, Reflects>};
  } else if constexpr (DescribedStruct<T, Reflects>) {
    static_assert(has_unique_json_names<T>(), "two members have the same name in JSON: rename one");
    return {.kind = Kind::kObject, .members = kJsonMembers<T>, .labels = &json_labels<T>};
  } else if constexpr (!JsonContainer<T>) {
    return json_converted_shape<T>();
  } else if constexpr (requires { typename T::mapped_type; }) {
    return json_map_shape<T, Reflects>();
  } else {
    return json_sequence_shape<T, Reflects>();
  }
}

template <class T, bool Reflects>
const JsonShape& json_shape_of() {
  if constexpr (Reflects && DescribedStruct<T>) {
    return json_shape_of<T>();  // a recursive type is recognized by the address of its shape
  } else {
    static constexpr JsonShape kShape = [] {
      JsonShape shape = make_json_shape<T, Reflects>();
      shape.footprint = sizeof(T);
      return shape;
    }();
    return kShape;
  }
}

}  // namespace weir::internal
