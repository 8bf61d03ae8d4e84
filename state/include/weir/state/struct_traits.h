#pragma once

#include <weir/state/reflection.h>

#include <cstddef>
#include <string_view>
#include <type_traits>
#include <utility>

/// @file
/// Internal: what the serdes for plain structs and for JSON find out about a struct.

namespace weir::internal {

struct AnyMember {
  template <class T>
    requires(!std::is_array_v<T>)
  operator T() const;  // never defined; NOLINT(google-explicit-constructor)
};

template <class T, std::size_t... Index>
constexpr bool takes_members(std::index_sequence<Index...> /*count*/) {
  return requires { T{(static_cast<void>(Index), AnyMember{})...}; };
}

// WEIR_JSON declares the function, and argument-dependent lookup finds it. The parameter's exact
// type excludes derived classes.
template <class T>
concept MarkedJson =
    AnnotatedJson<T> || requires(std::type_identity<T> type) { weir_json_marker(type); };

// The name of the member at `address`, by the JSON or Avro shape of `object`; empty if it has none.
template <class Shape>
std::string_view member_name_in(const Shape& shape, void* object, const void* address) {
  for (const auto& member : shape.members) {
    if (member.locate(object) == address) {
      return member.name;
    }
  }
  return {};
}

}  // namespace weir::internal
