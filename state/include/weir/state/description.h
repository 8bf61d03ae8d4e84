#pragma once

#include <weir/state/reflection.h>

#include <boost/describe.hpp>

#include <type_traits>
#include <utility>

/// @file
/// Internal: the members of a struct and the enumerators of an enum, for JSON and Avro. A
/// declaration with Boost.Describe takes precedence over reflection.

namespace weir::internal {

template <class T>
concept DeclaresMembers = boost::describe::has_describe_members<T>::value;
template <class T>
concept DeclaresEnumerators = boost::describe::has_describe_enumerators<T>::value;

// Returns a list of descriptors, each with a `name`, and a member's `pointer` or an enumerator's
// `value`.
template <class T>
constexpr auto description_of() {
  using boost::describe::mod_any_access, boost::describe::mod_inherited;
  if constexpr (DeclaresMembers<T>) {
    return boost::describe::describe_members<T, mod_any_access | mod_inherited>();
  } else if constexpr (DeclaresEnumerators<T>) {
    return boost::describe::describe_enumerators<T>();
  } else {
    return typename ReflectedType<T>::List();
  }
}

template <class T, class Described>
using DescribedMember = std::remove_reference_t<decltype(std::declval<T&>().*Described::pointer)>;

}  // namespace weir::internal
