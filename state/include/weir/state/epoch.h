#pragma once

#include <weir/runtime/result.h>
#include <weir/state/serde.h>

#include <chrono>
#include <ratio>

/// @file
/// Times that data spells as a number.

namespace weir {

/// A time that JSON and CSV spell as a count of `Period` since the Unix epoch. The count may have a
/// fraction, and may be a string: `Epoch<std::ratio<1>>` reads `1772439000.25` and `"1772439000"`.
///
/// Whatever the period, it is a time point in nanoseconds, which covers the years 1678 to 2261.
/// Finer digits are rounded down. It is written as a number, with a fraction only if it has one.
template <class Period>
class Epoch : public std::chrono::sys_time<std::chrono::nanoseconds> {
  static_assert(
      std::ratio_equal_v<Period, std::ratio<1>> || std::ratio_equal_v<Period, std::milli> ||
          std::ratio_equal_v<Period, std::micro> || std::ratio_equal_v<Period, std::nano>,
      "the period of a weir::Epoch is std::ratio<1>, std::milli, std::micro or std::nano");

 public:
  using CountPeriod = Period;  ///< The unit of the number in the data.

  /// Creates the start of 1970.
  constexpr Epoch() = default;
  /// Converts a time point.
  ///
  /// Requires: It is within the range of this type.
  template <class Unit>
  // NOLINTNEXTLINE(google-explicit-constructor): as between time points
  constexpr Epoch(std::chrono::sys_time<Unit> time)
      : std::chrono::sys_time<std::chrono::nanoseconds>(time) {}
};

/// The format of a time point in nanoseconds.
template <class Period>
struct Serde<Epoch<Period>>
    : internal::DefaultSerde<std::chrono::sys_time<std::chrono::nanoseconds>> {
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<Epoch<Period>> read(ByteView bytes) {
    WEIR_TRY_ASSIGN(const Time time, DefaultSerde::read(bytes));
    return Epoch<Period>(time);
  }
};

namespace internal {
template <class T>
inline constexpr bool kIsEpoch = false;
template <class Period>
inline constexpr bool kIsEpoch<Epoch<Period>> = true;
}  // namespace internal

}  // namespace weir
