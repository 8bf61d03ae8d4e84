#pragma once

#ifdef __cpp_impl_reflection
#include <meta>
#include <string>
#include <type_traits>
#include <vector>
#elif defined(WEIR_REFLECT)
#error "weir::reflect needs g++ 16 or later. With another compiler, use WEIR_JSON instead."
#endif

/// @file
/// Internal: describes structs and enums by C++26 reflection, in lists like those of
/// Boost.Describe. Without reflection (the target `weir::reflect`), no type satisfies its concepts.

namespace weir::internal {

// `List` has a descriptor for each member of a struct or each enumerator of an enum.
template <class T>
struct ReflectedType;

#ifdef __cpp_impl_reflection

struct JsonAnnotation {};
struct JsonNameAnnotation {
  const char* name;
};

template <class T>
concept AnnotatedJson = std::is_class_v<T> && !std::is_const_v<T> &&
                        !std::meta::annotations_of_with_type(^^T, ^^JsonAnnotation).empty();

// Containers have their own form, also if they are aggregates.
template <class T>
concept ReflectedStruct = AnnotatedJson<T> || (std::is_class_v<T> && std::is_aggregate_v<T> &&
                                               !requires(T& value) { value.begin(); });

// An enum without enumerators, such as std::byte, is a number.
template <class T>
concept ReflectedEnum = std::is_enum_v<T> && !std::meta::enumerators_of(^^T).empty();

template <std::meta::info Entity>
struct ReflectedName {
  static constexpr const char* name = std::define_static_string(identifier_of(Entity));
  static constexpr const char* json_name = [] consteval {
    const auto names = annotations_of_with_type(Entity, ^^JsonNameAnnotation);
    return names.empty() ? name : extract<JsonNameAnnotation>(names.front()).name;
  }();
  static_assert(*json_name != '\0', "weir::json_name needs a name");
};

template <std::meta::info Member>
struct ReflectedMember : ReflectedName<Member> {
  static constexpr auto pointer = &[:Member:];
};

template <std::meta::info Member>
struct MemberWithoutAddress {
  static_assert(false,
                std::string(display_string_of(Member)) +
                    " is a reference or a bit-field, which a serde cannot fill: use a plain value");
};

template <std::meta::info Enumerator>
struct ReflectedEnumerator : ReflectedName<Enumerator> {
  static constexpr auto value = [:Enumerator:];
};

template <class... Descriptors>
struct ReflectedList {};

consteval std::meta::info descriptor(std::meta::info entity, std::meta::info kind) {
  return substitute(kind, {reflect_constant(entity)});
}

// The members of base classes come first.
consteval void add_descriptors(std::meta::info type, std::vector<std::meta::info>& descriptors) {
  if (is_enum_type(type)) {
    for (const std::meta::info enumerator : enumerators_of(type)) {
      descriptors.push_back(descriptor(enumerator, ^^ReflectedEnumerator));
    }
    return;
  }
  const auto any_access = std::meta::access_context::unchecked();
  for (const std::meta::info base : bases_of(type, any_access)) {
    add_descriptors(type_of(base), descriptors);
  }
  for (const std::meta::info member : nonstatic_data_members_of(type, any_access)) {
    if (is_bit_field(member) || is_reference_type(type_of(member))) {
      // Instantiates the assertion. In the list, the member would cause further errors.
      is_complete_type(descriptor(member, ^^MemberWithoutAddress));
    } else {
      descriptors.push_back(descriptor(member, ^^ReflectedMember));
    }
  }
}

consteval std::meta::info descriptor_list(std::meta::info type) {
  std::vector<std::meta::info> descriptors;
  add_descriptors(type, descriptors);
  return substitute(^^ReflectedList, descriptors);
}

template <class T>
struct ReflectedType {
  using List = [:descriptor_list(^^T):];
};

#else

template <class T>
concept AnnotatedJson = false;
template <class T>
concept ReflectedStruct = false;
template <class T>
concept ReflectedEnum = false;

#endif

}  // namespace weir::internal
