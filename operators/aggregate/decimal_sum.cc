#include <weir/operators/internal/decimal_sum.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>
#include <optional>
#include <utility>

namespace weir::internal {
namespace {

constexpr std::array kExactPowersOfTen{1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,
                                       1e8,  1e9,  1e10, 1e11, 1e12, 1e13, 1e14, 1e15,
                                       1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};

// Two decimals as whole multiples of 1 / scale.
struct ScaledPair {
  double a = 0;
  double b = 0;
  double scale = 1;
};

template <class T>
std::optional<ScaledPair> as_decimals(double a, double b) {
  // Whole numbers and binary fractions end in zeros. They are exact as they are.
  constexpr int kZerosOfExact = sizeof(T) == sizeof(float) ? 29 + 12 : 16;
  constexpr int kDigits = std::numeric_limits<T>::digits10;
  constexpr double kLimit = kExactPowersOfTen[kDigits];
  const bool are_small = std::abs(a) < kLimit && std::abs(b) < kLimit;  // false for NaN
  if (!are_small || std::countr_zero(std::bit_cast<std::uint64_t>(a) |
                                     std::bit_cast<std::uint64_t>(b)) >= kZerosOfExact) {
    return std::nullopt;
  }
  const double larger = std::max(std::abs(a), std::abs(b));
  const int exponent = static_cast<int>(std::bit_cast<std::uint64_t>(larger) >> 52U) - 1023;
  // 1233 / 4096 is log10(2). The estimate can be one place too many.
  auto places = static_cast<std::size_t>(std::min(kDigits - 1 - ((exponent * 1233) >> 12), 22));
  places -= larger * kExactPowersOfTen[places] < kLimit ? 0U : 1U;
  const double scale = kExactPowersOfTen[places];
  const ScaledPair pair{std::rint(a * scale), std::rint(b * scale), scale};
  const bool are_decimals = static_cast<T>(pair.a / scale) == static_cast<T>(a) &&
                            static_cast<T>(pair.b / scale) == static_cast<T>(b);
  return are_decimals ? std::optional(pair) : std::nullopt;
}

// Each thread reports a column once in a row.
[[gnu::cold]] void warn_of_rounding(std::string_view column, long double larger,
                                    long double smaller) {
  thread_local const char* reported = nullptr;
  if (std::exchange(reported, column.data()) != column.data()) {
    WEIR_WARN(
        "{} has too few digits to add {} to {}, so its result is rounded; use weir::Decimal, or a "
        "double instead of a float",
        column, static_cast<double>(smaller), static_cast<double>(larger));
  }
}

// Quotients and other such values lose their last digits in any sum.
template <class T>
T checked_sum(T a, T b, std::string_view column) {
  constexpr T kLossMax = sizeof(T) == sizeof(float) ? T{1} / 1'000 : T{1} / 1'000'000;
  const auto [larger, smaller] = std::abs(a) < std::abs(b) ? std::pair(b, a) : std::pair(a, b);
  const T sum = larger + smaller;
  if (std::abs(smaller - (sum - larger)) > std::abs(smaller) * kLossMax && std::isfinite(sum))
      [[unlikely]] {
    warn_of_rounding(column, static_cast<long double>(larger), static_cast<long double>(smaller));
  }
  return sum;
}

}  // namespace

long double decimal_sum(long double a, long double b, std::string_view column) {
  return checked_sum(a, b, column);
}

double decimal_sum(double a, double b, std::string_view column) {
  const std::optional<ScaledPair> pair = as_decimals<double>(a, b);
  return pair ? (pair->a + pair->b) / pair->scale : checked_sum(a, b, column);
}

float decimal_sum(float a, float b, std::string_view column) {
  const std::optional<ScaledPair> pair =
      as_decimals<float>(static_cast<double>(a), static_cast<double>(b));
  return pair ? static_cast<float>((pair->a + pair->b) / pair->scale) : checked_sum(a, b, column);
}

double decimal_quotient(double a, double b) {
  const std::optional<ScaledPair> pair = as_decimals<double>(a, b);
  return pair ? pair->a / pair->b : a / b;
}

}  // namespace weir::internal
