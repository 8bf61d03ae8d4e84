#pragma once

#include <weir/operators/internal/projection.h>
#include <weir/state/decimal.h>

#include <chrono>
#include <cmath>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <type_traits>

// Conversions and sums that throw instead of changing a value.

namespace weir::internal {

[[noreturn]] void throw_column_overflow(const std::string& column);
[[noreturn]] void throw_column_not_finite(const std::string& column, double value);
[[noreturn]] void throw_column_narrowing(const std::string& column, long double value);
// For a minimum or maximum that is not optional. The function and its copies warn only once.
std::function<void(const std::string& column)> nan_warning();

template <class Pointer>
struct MemberOf {
  using Type = void;
};
template <class T, class Row>
struct MemberOf<T Row::*> {
  using Type = T;
};

template <class T>
concept WholeNumber = std::is_integral_v<T> && !std::is_same_v<T, bool>;

// A floating-point member rounds, as its sums do. A change of sign alone is checked when it occurs.
template <class To, class From>
concept Narrows = WholeNumber<To> && (std::is_floating_point_v<From> ||
                                      (std::is_integral_v<From> && sizeof(From) > sizeof(To)));

template <class To, class From>
concept Rounds = std::is_floating_point_v<To> && std::is_arithmetic_v<From> &&
                 (std::numeric_limits<From>::digits > std::numeric_limits<To>::digits);

template <class T>
inline constexpr bool kIsWholeDuration = false;
template <WholeNumber Rep, class Period>
inline constexpr bool kIsWholeDuration<std::chrono::duration<Rep, Period>> = true;

template <class T>
inline constexpr bool kIsFloatDuration = false;
template <std::floating_point Rep, class Period>
inline constexpr bool kIsFloatDuration<std::chrono::duration<Rep, Period>> = true;

template <class T>
concept FloatNumber = std::is_floating_point_v<T> || kIsFloatDuration<T>;

template <class T>
concept ExactNumber = std::is_integral_v<T> || kIsWholeDuration<T> || kIsDecimal<T>;

// Of two different values, one is the greater.
template <class T>
concept HasNoTies = ExactNumber<T> || std::is_floating_point_v<T> ||
                    std::is_same_v<T, std::string> || requires(const T& time) {
                      { time.time_since_epoch() } -> ExactNumber;
                    };

template <class Member, class F, class V>
concept NarrowingColumn =
    Narrows<PlainOf<typename MemberOf<Member>::Type>, PlainOf<Projected<F, V>>>;

template <class T>
bool is_missing([[maybe_unused]] const T& value) {
  if constexpr (kIsOptional<T>) {
    return !value.has_value();
  } else {
    return false;
  }
}

// Requires: !is_missing(value).
template <class T>
auto& present(T& value) {
  if constexpr (kIsOptional<std::remove_const_t<T>>) {
    return *value;  // NOLINT(bugprone-unchecked-optional-access)
  } else {
    return value;
  }
}

template <class To, class From>
bool fits(From value) {
  if constexpr (!WholeNumber<To>) {
    return !std::isinf(static_cast<To>(value)) || std::isinf(value);
  } else if constexpr (std::is_floating_point_v<From>) {
    const From limit = std::ldexp(From{1}, std::numeric_limits<To>::digits);
    return value >= (std::is_signed_v<To> ? -limit : 0) && value < limit &&
           std::trunc(value) == value;
  } else {
    To converted = 0;
    return !__builtin_add_overflow(+value, 0, &converted);
  }
}

// A missing value gives std::nullopt, or the zero of a sum.
template <class To, class From>
void set_column(To& member, const From& value, [[maybe_unused]] const std::string& column) {
  if constexpr (kIsOptional<From>) {
    if (value.has_value()) {
      set_column(member, *value, column);
    } else {
      member = To();
    }
  } else if constexpr (std::is_arithmetic_v<PlainOf<To>> && std::is_arithmetic_v<From>) {
    if (!fits<PlainOf<To>>(value)) [[unlikely]] {
      throw_column_narrowing(column, static_cast<long double>(value));
    }
    member = static_cast<PlainOf<To>>(value);
  } else if constexpr (kIsWholeDuration<PlainOf<To>> && kIsWholeDuration<From>) {
    const std::chrono::duration<std::int64_t, typename PlainOf<To>::period> wide = value;
    typename PlainOf<To>::rep ticks = 0;
    set_column(ticks, wide.count(), column);
    member = PlainOf<To>(ticks);
  } else {
    member = value;
  }
}

// For a FloatNumber, see add_to_sum().
template <class T>
void add_to_column(T& total, const T& value, [[maybe_unused]] const std::string& column) {
  if constexpr (WholeNumber<T>) {
    if (__builtin_add_overflow(total, value, &total)) [[unlikely]] {
      throw_column_overflow(column);
    }
  } else if constexpr (kIsWholeDuration<T>) {
    typename T::rep ticks = total.count();
    add_to_column(ticks, value.count(), column);
    total = T(ticks);
  } else {
    total += value;
  }
}

template <class T>
void require_finite([[maybe_unused]] const T& value, [[maybe_unused]] const std::string& column) {
  if constexpr (kIsFloatDuration<T>) {
    require_finite(value.count(), column);
  } else if constexpr (std::is_floating_point_v<T>) {
    if (!std::isfinite(value)) [[unlikely]] {
      throw_column_not_finite(column, static_cast<double>(value));
    }
  }
}

// A NaN compares with nothing, so as the first value it would hide all others.
template <class T>
bool is_nan([[maybe_unused]] const T& value) {
  if constexpr (std::is_floating_point_v<T>) {
    return std::isnan(value);
  } else if constexpr (kIsFloatDuration<T>) {
    return std::isnan(value.count());
  } else {
    return false;
  }
}

// It takes -0 as less than 0, so that an extreme does not depend on the order of the values.
template <class T, class IsBetter>
bool replaces_extreme(const T& value, const T& best, IsBetter is_better) {
  if constexpr (std::is_floating_point_v<T>) {
    if (value == 0 && best == 0) {
      return is_better(std::copysign(T{1}, value), std::copysign(T{1}, best));
    }
  }
  return is_better(value, best) || is_nan(best);
}

}  // namespace weir::internal
