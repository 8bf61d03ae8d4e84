#pragma once

#include <weir/state/description.h>
#include <weir/state/schemas/avro_shape.h>
#include <weir/state/serde.h>
#include <weir/state/struct_traits.h>

#include <array>
#include <chrono>
#include <concepts>
#include <limits>
#include <optional>
#include <ratio>
#include <type_traits>
#include <utility>
#include <variant>

/// @file
/// The Avro schema and codec of a type that is declared with Boost.Describe or found by reflection
/// (`docs/reference/avro.md`).

namespace weir::avro {

/// Customizes the Avro schema of a struct or an enum. Specialize it before the type is used. Every
/// member is optional.
///
/// @code
/// template <> struct weir::avro::Traits<Order> {
///   static constexpr std::string_view kName = "com.shop.Order";  // default: "Order"
///   static constexpr std::string_view kAlias = "Purchase";       // an earlier name
///   static constexpr weir::avro::MemberOptions kMembers[] = {
///       {.member = "currency", .default_json = R"("EUR")"},
///       {.member = "total_cents", .name = "totalCents", .alias = "cents"}};
/// };
/// @endcode
///
/// An enum can also have `kDefault`, the Avro symbol that replaces unknown symbols.
template <class T>
struct Traits {};

/// The decimal number `unscaled / 10^Scale`. Reading a decimal that needs more than 64 bits is an
/// error.
template <int Precision, int Scale>
  requires(Precision > 0 && Scale >= 0 && Scale <= Precision)
struct Decimal {
  std::int64_t unscaled = 0;  ///< The number multiplied by `10^Scale`.
  /// Compares all members, in order.
  friend auto operator<=>(const Decimal&, const Decimal&) = default;
};

namespace detail {

template <class T>
const Shape& shape_of();

template <class T>
constexpr const char* signature_with() {
  return __PRETTY_FUNCTION__;
}

template <class T>
constexpr Shape named_shape(Type type) {
  Shape shape{.type = type, .signature = signature_with<T>()};
  if constexpr (requires { Traits<T>::kName; }) {
    shape.name = Traits<T>::kName;
  }
  if constexpr (requires { Traits<T>::kAlias; }) {
    shape.alias = Traits<T>::kAlias;
  }
  if constexpr (requires { Traits<T>::kDefault; }) {
    shape.default_symbol = Traits<T>::kDefault;
  }
  if constexpr (requires { Traits<T>::kMembers; }) {
    shape.options = Traits<T>::kMembers;
  }
  return shape;
}

// T is a number, duration or time point. One of its ticks is `Factor` Avro ticks.
template <class T, class Rep, std::int64_t Factor = 1>
constexpr Shape integer_shape(Shape shape) {
  shape.load = [](const void* value, std::int64_t& number) {
    const T& typed = *static_cast<const T*>(value);
    if constexpr (std::integral<T>) {
      return !__builtin_mul_overflow(typed, Factor, &number);
    } else if constexpr (requires { typed.count(); }) {
      return !__builtin_mul_overflow(typed.count(), Factor, &number);
    } else {
      return !__builtin_mul_overflow(typed.time_since_epoch().count(), Factor, &number);
    }
  };
  shape.store = [](void* value, std::int64_t number) {
    const auto ticks = static_cast<Rep>(number / Factor);
    if constexpr (requires { typename T::clock; }) {
      *static_cast<T*>(value) = T(typename T::duration(ticks));
    } else {
      *static_cast<T*>(value) = T(ticks);
    }
    return number % Factor == 0 && static_cast<std::int64_t>(ticks) == number / Factor &&
           (std::is_signed_v<Rep> || number >= 0);
  };
  return shape;
}

// Uses the coarsest of Avro's units that holds every value.
template <class T>
constexpr Shape ticks_shape(Logical logical) {
  using Period = typename T::period;
  constexpr std::int64_t kPerSecond = 1'000 % Period::den == 0       ? 1'000
                                      : 1'000'000 % Period::den == 0 ? 1'000'000
                                                                     : 1'000'000'000;
  static_assert(std::integral<typename T::rep> && kPerSecond % Period::den == 0,
                "Avro needs times and durations that are a whole number of nanoseconds");
  return integer_shape<T, typename T::rep, kPerSecond / Period::den * Period::num>(
      {.type = Type::kLong, .logical = logical, .ticks_per_second = kPerSecond});
}

template <template <class...> class List, class... Described>
constexpr auto shape_symbols(List<Described...> /*enumerators*/) {
  return std::array<ShapeSymbol, sizeof...(Described)>{
      ShapeSymbol{Described::name, static_cast<std::int64_t>(Described::value)}...};
}

template <class T>
inline constexpr auto kShapeSymbols = shape_symbols(weir::internal::description_of<T>());

template <class T>
constexpr Shape enum_shape() {
  Shape shape = named_shape<T>(Type::kEnum);
  shape.symbols = kShapeSymbols<T>;
  shape.load = [](const void* value, std::int64_t& number) {
    number = static_cast<std::int64_t>(*static_cast<const T*>(value));
    return true;
  };
  shape.store = [](void* value, std::int64_t number) {
    *static_cast<T*>(value) = static_cast<T>(number);
    return true;
  };
  return shape;
}

template <class T, auto Pointer>
constexpr ShapeMember shape_member(std::string_view name) {
  using Member = std::remove_reference_t<decltype(std::declval<T&>().*Pointer)>;
  return {name, shape_of<Member>,
          [](void* object) -> void* { return &(static_cast<T*>(object)->*Pointer); }};
}

template <class T, template <class...> class List, class... Described>
constexpr auto shape_members(List<Described...> /*members*/) {
  return std::array<ShapeMember, sizeof...(Described)>{
      shape_member<T, Described::pointer>(Described::name)...};
}

template <class T>
inline constexpr auto kShapeMembers = shape_members<T>(weir::internal::description_of<T>());

template <class T>
inline constexpr std::array<ShapeMember, 2> kOptionalBranches{
    ShapeMember{{},
                shape_of<std::monostate>,
                [](void* object) { return object; },
                [](void* object) { static_cast<T*>(object)->reset(); }},
    ShapeMember{{},
                shape_of<typename T::value_type>,
                [](void* object) -> void* { return &**static_cast<T*>(object); },
                [](void* object) { static_cast<T*>(object)->emplace(); }}};

template <class T, std::size_t Index>
constexpr ShapeMember variant_branch() {
  return {{},
          shape_of<std::variant_alternative_t<Index, T>>,
          [](void* object) -> void* { return std::get_if<Index>(static_cast<T*>(object)); },
          [](void* object) { static_cast<T*>(object)->template emplace<Index>(); }};
}

template <class T, std::size_t... Index>
constexpr auto variant_branches(std::index_sequence<Index...> /*indexes*/) {
  return std::array<ShapeMember, sizeof...(Index)>{variant_branch<T, Index>()...};
}

template <class T>
inline constexpr auto kVariantBranches =
    variant_branches<T>(std::make_index_sequence<std::variant_size_v<T>>());

template <class T>
concept VariantType = requires { typename std::variant_size<T>::type; };

template <class T>
constexpr Shape union_shape() {
  Shape shape{.type = Type::kUnion};
  if constexpr (VariantType<T>) {
    shape.members = kVariantBranches<T>;
    shape.branch = [](const void* value) { return static_cast<const T*>(value)->index(); };
  } else {
    static_assert(!VariantType<typename T::value_type>,
                  "Avro has no union within a union: replace the optional variant with a variant "
                  "whose first alternative is std::monostate");
    shape.members = kOptionalBranches<T>;
    shape.branch = [](const void* value) -> std::size_t {
      return static_cast<const T*>(value)->has_value() ? 1 : 0;
    };
  }
  return shape;
}

template <class T>
concept ContainerType = requires(T& container, typename T::value_type element) {
  container.clear();
  container.insert(container.end(), std::move(element));
};

template <class T, class Element>
constexpr Shape container_shape(Type type) {
  Shape shape{.type = type, .element = shape_of<Element>};
  shape.is_unordered = requires { typename T::hasher; };
  shape.count = [](const void* container) { return static_cast<const T*>(container)->size(); };
  shape.clear = [](void* container) { static_cast<T*>(container)->clear(); };
  return shape;
}

template <class T>
constexpr Shape array_shape() {
  using Element = typename T::value_type;
  Shape shape = container_shape<T, Element>(Type::kArray);
  shape.add = [](void* container, ElementFiller& filler) {
    T& elements = *static_cast<T*>(container);
    Element element{};
    if (!filler.fill(nullptr, &element)) {
      return false;
    }
    elements.insert(elements.end(), std::move(element));
    return true;
  };
  shape.each = [](const void* container, ElementVisitor& visitor) {
    bool is_ok = true;
    for (auto&& stored : *static_cast<const T*>(container)) {
      const Element& element = stored;
      is_ok = is_ok && visitor.visit(nullptr, &element);
    }
    return is_ok;
  };
  return shape;
}

template <class T>
constexpr Shape map_shape() {
  static_assert(std::same_as<typename T::key_type, std::string>,
                "The keys of an Avro map are strings: use std::string, or a vector of structs");
  Shape shape = container_shape<T, typename T::mapped_type>(Type::kMap);
  shape.add = [](void* map, ElementFiller& filler) {
    std::string key;
    typename T::mapped_type value{};
    const bool is_read = filler.fill(&key, &value);
    static_cast<T*>(map)->insert_or_assign(std::move(key), std::move(value));
    return is_read;
  };
  shape.each = [](const void* map, ElementVisitor& visitor) {
    bool is_ok = true;
    for (const auto& [key, value] : *static_cast<const T*>(map)) {
      is_ok = is_ok && visitor.visit(&key, &value);
    }
    return is_ok;
  };
  return shape;
}

template <int Precision, int Scale>
constexpr Shape make_shape(std::type_identity<Decimal<Precision, Scale>> /*type*/) {
  // A pointer to the struct is also a pointer to its only member.
  return integer_shape<std::int64_t, std::int64_t>(
      {.type = Type::kBytes, .logical = Logical::kDecimal, .precision = Precision, .scale = Scale});
}

template <class Rep, class Period>
constexpr Shape make_shape(std::type_identity<std::chrono::duration<Rep, Period>> /*type*/) {
  return ticks_shape<std::chrono::duration<Rep, Period>>(Logical::kElapsed);
}

template <class Ticks>
constexpr Shape make_shape(std::type_identity<std::chrono::sys_time<Ticks>> /*type*/) {
  using Time = std::chrono::sys_time<Ticks>;
  if constexpr (std::ratio_equal_v<typename Ticks::period, std::chrono::days::period>) {
    return integer_shape<Time, typename Ticks::rep>(
        {.type = Type::kInt, .logical = Logical::kDate});
  } else {
    return ticks_shape<Time>(Logical::kTimestamp);
  }
}

template <class Ticks>
constexpr Shape make_shape(std::type_identity<std::chrono::local_time<Ticks>> /*type*/) {
  return ticks_shape<std::chrono::local_time<Ticks>>(Logical::kLocalTimestamp);
}

template <class T>
constexpr Shape make_shape(std::type_identity<T> /*type*/) {
  if constexpr (std::same_as<T, std::monostate>) {
    return {.type = Type::kNull};
  } else if constexpr (std::same_as<T, bool>) {
    return {.type = Type::kBoolean};
  } else if constexpr (std::same_as<T, float>) {
    return {.type = Type::kFloat};
  } else if constexpr (std::same_as<T, double>) {
    return {.type = Type::kDouble};
  } else if constexpr (std::same_as<T, std::string>) {
    return {.type = Type::kString};
  } else if constexpr (std::same_as<T, Bytes>) {
    return {.type = Type::kBytes};
  } else if constexpr (std::integral<T>) {
    return integer_shape<T, T>(
        {.type = std::numeric_limits<T>::digits < 32 ? Type::kInt : Type::kLong});
  } else if constexpr (weir::internal::DeclaresEnumerators<T> || weir::internal::ReflectedEnum<T>) {
    return enum_shape<T>();
  } else if constexpr (weir::internal::kIsOptional<T> || VariantType<T>) {
    return union_shape<T>();
  } else if constexpr (weir::internal::DeclaresMembers<T> || weir::internal::ReflectedStruct<T>) {
    Shape shape = named_shape<T>(Type::kRecord);
    shape.members = kShapeMembers<T>;
    return shape;
  } else if constexpr (requires { typename T::mapped_type; }) {
    return map_shape<T>();
  } else if constexpr (ContainerType<T>) {
    return array_shape<T>();
  } else {
    static_assert(ContainerType<T>,
                  "This type has no Avro form: declare it with BOOST_DESCRIBE_STRUCT or "
                  "BOOST_DESCRIBE_ENUM, or use one of the types in docs/reference/avro.md");
    return {};
  }
}

template <class T>
const Shape& shape_of() {
  static constexpr Shape kShape = make_shape(std::type_identity<T>());
  return kShape;
}

}  // namespace detail

/// Returns the Avro schema of `T`.
///
/// Errors: `kInvalidArgument`, for example if two types have the same name or Traits names an
/// unknown member.
template <class T>
const Result<Schema>& schema_of() {
  static const Result<Schema> schema = detail::shape_schema(detail::shape_of<T>());
  return schema;
}

/// Appends the binary encoding to `out`. Equal values have equal bytes.
///
/// Errors: `kInvalidArgument` for invalid UTF-8, an enum value without a name, a number out of
/// range, or a value that exceeds the default Limits. `out` is then unchanged.
template <class T>
Status encode(const T& value, std::string& out) {
  return detail::write_shaped(detail::shape_of<T>(), &value, out);
}

/// Decodes the binary encoding.
///
/// Requires: The resolver's reader schema is `schema_of<T>()`.
///
/// Errors: `kCorrupt`, with the path of the field.
template <class T>
Result<T> decode(const Resolver& resolver, ByteView bytes) {
  Result<T> value(T{});
  if (Status read = detail::read_shaped(resolver, bytes, detail::shape_of<T>(), &*value);
      !read.ok()) {
    value = std::move(read).error();
  }
  return value;
}

/// Like `decode()`, but overwrites the described members of `value` and reuses their memory. After
/// an error, their contents are unspecified.
template <class T>
Status decode_into(const Resolver& resolver, ByteView bytes, T& value) {
  return detail::read_shaped(resolver, bytes, detail::shape_of<T>(), &value);
}

/// The serde functions without a context, which stores and internal topics use. The bytes identify
/// their schema without a registry, and values of earlier versions of `T` are resolved.
template <class T>
struct StoredSerde {
  static constexpr std::string_view kName = "avro";  ///< The name of the serde.
  static constexpr bool kIsNeverEmpty = true;        ///< A serialized value is never empty.

  /// Returns the type layout, which an application records to detect a changed type.
  ///
  /// Errors: Throws SerdeError if `schema_of()` fails.
  static std::string type_layout() { return stored_type().layout(); }
  /// @cond INTERNAL
  static std::string_view member_name(T& value, const void* address) {
    return internal::member_name_in(detail::shape_of<T>(), &value, address);
  }
  /// @endcond
  /// Appends the serialized value to `out`.
  ///
  /// Errors: Throws SerdeError if `encode()` or `schema_of()` fails.
  static void write(const T& value, std::string& out) { stored_type().write(&value, out); }
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`; errors of the log, if the writer's schema has to be read from it.
  static Result<T> read(ByteView bytes) {
    Result<T> value(T{});
    if (Status status = stored_type().read(bytes, &*value); !status.ok()) {
      value = std::move(status).error();
    }
    return value;
  }

 private:
  static const detail::StoredType& stored_type() {
    static const detail::StoredType type(detail::shape_of<T>(), schema_of<T>());
    return type;
  }
};

}  // namespace weir::avro
