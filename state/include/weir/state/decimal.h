#pragma once

#include <weir/runtime/result.h>
#include <weir/state/serde.h>

#include <compare>
#include <concepts>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <iosfwd>
#include <string>
#include <string_view>

/// @file
/// Exact decimal numbers.

namespace weir {

/// How a Decimal loses places. The examples round 2.5 and -2.5 to whole numbers.
enum class Round : std::uint8_t {
  kHalfEven,    ///< To the nearest number, and a tie to the even one: 2 and -2.
  kHalfUp,      ///< To the nearest number, and a tie away from zero: 3 and -3.
  kTowardZero,  ///< 2 and -2.
  kFloor,       ///< 2 and -3.
  kCeiling,     ///< 3 and -2.
};

namespace internal {

inline constexpr int kDecimalScaleMax = 18;

template <class T>
concept DecimalFactor = std::integral<T> && !std::same_as<T, bool>;

// Requires: 0 to kDecimalScaleMax.
constexpr std::int64_t power_of_ten(int exponent) {
  std::int64_t power = 1;
  for (; exponent > 0; --exponent) {
    power *= 10;
  }
  return power;
}

std::string decimal_text(std::int64_t unscaled, int scale);
Result<std::int64_t> unscaled_decimal(std::string_view text, int scale);
[[noreturn]] void throw_decimal_overflow(int scale);
// dividend * 10^shift / divisor, as the unscaled number of a decimal with `scale` places.
std::int64_t rounded_quotient(std::int64_t dividend, int shift, std::int64_t divisor, Round round,
                              int scale);

}  // namespace internal

/// An exact number with `Scale` decimal places, such as a price. It is a 64-bit count of
/// `10^-Scale`, so it has at least 18 digits in all.
///
/// It rounds only on request: it does not convert from floating-point numbers, and text with further
/// places that are not zero is an error. JSON and CSV are read and written exactly
/// (`docs/reference/serdes.md`).
///
/// @code
/// struct Sale { weir::Decimal<2> price; std::int64_t quantity = 0; };
/// const weir::Decimal<2> amount = sale.price * sale.quantity;
/// @endcode
///
/// Errors: Conversions and arithmetic throw `std::overflow_error` for a result out of range.
template <int Scale>
class Decimal {
  static_assert(Scale >= 0 && Scale <= internal::kDecimalScaleMax,
                "a weir::Decimal has 0 to 18 decimal places");

 public:
  static constexpr int kScale = Scale;  ///< The number of decimal places.

  /// Creates zero.
  constexpr Decimal() = default;
  // NOLINTBEGIN(google-explicit-constructor): both keep the value
  /// Converts a whole number: 5 becomes 5.00.
  template <internal::DecimalFactor Integer>
  constexpr Decimal(Integer whole) : unscaled_(product(kOne, whole)) {}
  /// Converts a decimal with fewer places.
  template <int Fewer>
    requires(Fewer < Scale)
  constexpr Decimal(Decimal<Fewer> other)
      : unscaled_(product(other.unscaled(), internal::power_of_ten(Scale - Fewer))) {}
  // NOLINTEND(google-explicit-constructor)

  /// Returns `unscaled / 10^Scale`: 1999 becomes 19.99.
  static constexpr Decimal from_unscaled(std::int64_t unscaled) {
    Decimal number;
    number.unscaled_ = unscaled;
    return number;
  }
  /// Parses text such as `19.99`, `-.5` or `1.2e3`.
  ///
  /// Errors: `kInvalidArgument` if it is no number, needs more places or is out of range.
  static Result<Decimal> parse(std::string_view text) {
    WEIR_TRY_ASSIGN(const std::int64_t unscaled, internal::unscaled_decimal(text, Scale));
    return from_unscaled(unscaled);
  }

  /// Returns the number multiplied by `10^Scale`.
  constexpr std::int64_t unscaled() const { return unscaled_; }
  /// Returns the number with all its places, such as `-0.50`.
  std::string to_string() const { return internal::decimal_text(unscaled_, Scale); }
  /// Returns the number as a `double`, which is rounded.
  constexpr explicit operator double() const {
    return static_cast<double>(unscaled_) / static_cast<double>(kOne);
  }

  /// Writes `to_string()`. For the fmt library, include `<weir/state/decimal_fmt.h>`.
  template <class Traits, std::same_as<Decimal> Number>
  friend std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                                      const Number& number) {
    return out << number.to_string();
  }

  /// Compares by value.
  friend constexpr auto operator<=>(const Decimal&, const Decimal&) = default;

  ///@{
  /// Exact arithmetic. After an overflow, the operands are unchanged.
  friend constexpr Decimal operator+(Decimal a, Decimal b) {
    std::int64_t sum = 0;
    check(__builtin_add_overflow(a.unscaled_, b.unscaled_, &sum));
    return from_unscaled(sum);
  }
  friend constexpr Decimal operator-(Decimal a, Decimal b) {
    std::int64_t difference = 0;
    check(__builtin_sub_overflow(a.unscaled_, b.unscaled_, &difference));
    return from_unscaled(difference);
  }
  constexpr Decimal operator-() const { return Decimal() - *this; }
  constexpr Decimal& operator+=(Decimal other) { return *this = *this + other; }
  constexpr Decimal& operator-=(Decimal other) { return *this = *this - other; }
  template <internal::DecimalFactor Integer>
  constexpr Decimal operator*(Integer factor) const {
    return from_unscaled(product(unscaled_, factor));
  }
  template <internal::DecimalFactor Integer>
  friend constexpr Decimal operator*(Integer factor, Decimal number) {
    return number * factor;
  }
  ///@}
  /// Returns the exact product, which has the places of both factors.
  template <int Other>
  constexpr auto operator*(Decimal<Other> factor) const {
    return Decimal<Scale + Other>::from_unscaled(unscaled_) * factor.unscaled();
  }

  ///@{
  /// Returns the quotient with `Places` decimal places. It is rounded once, from its exact value.
  ///
  /// Errors: Throws `std::domain_error` if the divisor is zero.
  template <int Places = Scale, int Other>
  Decimal<Places> divided_by(Decimal<Other> divisor, Round round) const {
    return Decimal<Places>::from_unscaled(internal::rounded_quotient(
        unscaled_, Places + Other - Scale, divisor.unscaled(), round, Places));
  }
  template <int Places = Scale, internal::DecimalFactor Integer>
  Decimal<Places> divided_by(Integer divisor, Round round) const {
    return divided_by<Places>(Decimal<0>(divisor), round);
  }
  ///@}
  /// Returns the number with `Places` decimal places.
  template <int Places>
  Decimal<Places> rounded(Round round) const {
    return divided_by<Places>(1, round);
  }

 private:
  static constexpr std::int64_t kOne = internal::power_of_ten(Scale);

  static constexpr void check(bool overflows) {
    if (overflows) [[unlikely]] {
      internal::throw_decimal_overflow(Scale);
    }
  }
  template <class Integer>
  static constexpr std::int64_t product(std::int64_t unscaled, Integer factor) {
    std::int64_t result = 0;
    check(__builtin_mul_overflow(unscaled, factor, &result));
    return result;
  }

  std::int64_t unscaled_ = 0;  // the only member: the JSON reader and writer copy its bytes
};

/// Serializes the unscaled number as a `long`. The scale is part of the type layout.
template <int Scale>
struct Serde<Decimal<Scale>> {
  static constexpr std::string_view kName = "decimal";  ///< The name of the serde.

  /// Returns the type layout, which an application records to detect a changed type.
  static std::string type_layout() {
    return internal::compose_layout(kName, {std::to_string(Scale)});
  }
  /// Appends the serialized value to `out`.
  static void write(Decimal<Scale> value, std::string& out) {
    Serde<std::int64_t>::write(value.unscaled(), out);
  }
  /// Deserializes a value.
  ///
  /// Errors: `kCorrupt`.
  static Result<Decimal<Scale>> read(ByteView bytes) {
    WEIR_TRY_ASSIGN(const std::int64_t unscaled, Serde<std::int64_t>::read_as(kName, bytes));
    return Decimal<Scale>::from_unscaled(unscaled);
  }
};

namespace internal {
template <class T>
inline constexpr bool kIsDecimal = false;
template <int Scale>
inline constexpr bool kIsDecimal<Decimal<Scale>> = true;
}  // namespace internal

}  // namespace weir

/// @cond INTERNAL
// The constraint lets a program keep a specialization of its own.
template <class T>
  requires weir::internal::kIsDecimal<T>
struct std::hash<T> {  // NOLINT(bugprone-std-namespace-*): allowed
  std::size_t operator()(T number) const { return std::hash<std::int64_t>()(number.unscaled()); }
};
/// @endcond
