#include <weir/operators/internal/decimal_sum.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cmath>
#include <cstdint>
#include <limits>
#include <optional>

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

// Shewchuk's Grow-Expansion. The first `size` parts ascend in magnitude, and their bits do not
// overlap. Adds `value` to them without rounding, and returns their number, which can grow by one.
std::size_t add_part(double value, std::vector<double>& parts, std::size_t size) {
  std::size_t kept = 0;
  for (std::size_t i = 0; i < size; ++i) {
    const double sum = value + parts[i];
    const double taken = sum - value;
    const double error = (value - (sum - taken)) + (parts[i] - taken);
    if (error != 0) {
      parts[kept++] = error;
    }
    value = sum;
  }
  if (value != 0) {
    parts[kept++] = value;
  }
  return kept;
}

// The nearest double to the sum of such parts.
double rounded_sum(const std::vector<double>& parts, std::size_t size) {
  double sum = 0;
  double error = 0;
  while (size > 0 && error == 0) {
    const double larger = sum;
    sum = larger + parts[--size];
    error = parts[size] - (sum - larger);
  }
  // If the error is half a step, the lower parts break the tie.
  const double beyond = sum + (2 * error);
  const bool is_beyond =
      size > 0 && (error < 0) == (parts[size - 1] < 0) && beyond - sum == 2 * error;
  return is_beyond ? beyond : sum;
}

template <class T>
T sum_with_rests(T a, T b, std::vector<double>& parts) {
  if (parts.empty()) [[likely]] {
    if (const auto pair = as_decimals<T>(static_cast<double>(a), static_cast<double>(b))) {
      return static_cast<T>((pair->a + pair->b) / pair->scale);
    }
    if (const T sum = a + b; sum - a == b && sum - b == a) {
      return sum;
    }
  }
  parts.push_back(static_cast<double>(a));
  parts.push_back(static_cast<double>(b));
  std::size_t size = 0;
  for (const double part : parts) {  // it overwrites only those that were added
    size = add_part(part, parts, size);
  }
  const auto sum = static_cast<T>(rounded_sum(parts, size));
  parts.push_back(0);
  parts.resize(std::isfinite(sum) ? add_part(-static_cast<double>(sum), parts, size) : 0);
  return sum;
}

}  // namespace

double exact_sum(double a, double b, std::vector<double>& rests) {
  return sum_with_rests(a, b, rests);
}

float exact_sum(float a, float b, std::vector<double>& rests) {
  return sum_with_rests(a, b, rests);
}

double decimal_quotient(double a, double b) {
  const std::optional<ScaledPair> pair = as_decimals<double>(a, b);
  return pair ? pair->a / pair->b : a / b;
}

}  // namespace weir::internal
