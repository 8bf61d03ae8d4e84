#pragma once

#include <weir/state/decimal.h>
#include <weir/state/epoch.h>
#include <weir/state/serde.h>

#include <concepts>
#include <type_traits>

namespace weir::internal {

template <auto Function>
struct FunctionTag {};

// False if a program's serde derives from Base and hides one of its functions.
template <class T, class Base>
concept HasFunctionsOf = std::derived_from<Serde<T>, Base> &&
                         std::same_as<FunctionTag<&Serde<T>::read>, FunctionTag<&Base::read>> &&
                         std::same_as<FunctionTag<&Serde<T>::write>, FunctionTag<&Base::write>>;

template <class T>
constexpr bool is_lossless();

template <template <class...> class List, class... Parts>
constexpr bool are_lossless(std::type_identity<List<Parts...>> /*list*/) {
  return (is_lossless<std::remove_cvref_t<Parts>>() && ...);
}

// Whether reading a written value is known to give the same value. A program's own serde may round
// or omit a member.
template <class T>
constexpr bool is_lossless() {
  if constexpr (std::is_arithmetic_v<T> || std::is_enum_v<T> || std::same_as<T, std::string> ||
                std::same_as<T, Bytes> || kIsDecimal<T> || kIsEpoch<T>) {
    return true;
  } else if constexpr (kIsOptional<T>) {  // NOLINT(bugprone-branch-clone): the order matters
    return is_lossless<typename T::value_type>();
  } else if constexpr (requires { typename Serde<T>::MemberReferences; }) {
    return HasFunctionsOf<T, typename Serde<T>::InPlaceSerde> &&
           are_lossless(std::type_identity<typename Serde<T>::MemberReferences>());
  } else if constexpr (requires { Serde<T>::keeps_values(); }) {
    return HasFunctionsOf<T, typename Serde<T>::InPlaceSerde> && Serde<T>::keeps_values();
  } else if constexpr (!Serdeable<T> || !HasFunctionsOf<T, DefaultSerde<T>> ||
                       requires { typename T::hasher; }) {  // its order would change
    return false;
  } else if constexpr (requires { typename T::mapped_type; }) {
    return are_lossless(std::type_identity<typename T::value_type>());
  } else if constexpr (requires { typename T::value_type; }) {
    return is_lossless<typename T::value_type>();
  } else if constexpr (requires { typename Serde<T>::Time; }) {
    return std::is_integral_v<typename T::rep>;
  } else {
    return are_lossless(std::type_identity<T>());  // a pair, a tuple or a variant
  }
}

// Whether the serde has a list of members that is not known to be complete.
template <class T>
constexpr bool may_omit_members() {
  if constexpr (requires { Serde<T>::keeps_values(); }) {
    return !Serde<T>::keeps_values();
  } else {
    return false;
  }
}

}  // namespace weir::internal
