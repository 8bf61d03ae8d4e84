#include "state/serde/json_digits.h"

#include <nlohmann/json.hpp>

#include <cmath>

namespace weir::internal {
namespace {

// Writes a number that is a decimal of at most 15 digits, such as a price; returns null for others.
//
// nlohmann::json uses Grisu2, which finds the shortest decimal within a slightly narrowed rounding
// interval of the double. The interval is too narrow for two decimals of 15 digits, so one that is
// inside it is that result. Grisu2 narrows it by at most 1/128, and this function by 1/64.
char* put_short_decimal(double number, char* text) {
  __extension__ using Wide = unsigned __int128;
  const double magnitude = std::abs(number);
  if (std::endian::native != std::endian::little || magnitude < 1e-3 || magnitude >= 1e11) {
    return nullptr;
  }
  constexpr std::uint64_t kHiddenBit = std::uint64_t{1} << 52U;
  const auto bits = std::bit_cast<std::uint64_t>(magnitude);
  const std::uint64_t mantissa = (bits & (kHiddenBit - 1)) | kHiddenBit;
  const auto point = static_cast<unsigned>(1075 - (bits >> 52U));  // 16 to 62
  const std::uint64_t one = std::uint64_t{1} << point;
  const std::uint64_t whole = mantissa >> point;

  // After the multiplication, neighboring doubles are `scale` apart.
  const bool is_large = whole >= 10'000'000;
  const std::uint64_t scale = is_large ? 10'000 : 100'000'000;
  const Wide scaled = (Wide{mantissa & (one - 1)} * scale) + (one / 2);
  const std::uint64_t rest = static_cast<std::uint64_t>(scaled) & (one - 1);
  const std::uint64_t distance = rest > one / 2 ? rest - (one / 2) : (one / 2) - rest;
  if (distance >= scale * 63 / 128) {
    return nullptr;
  }
  const auto fraction = static_cast<std::uint32_t>(scaled >> point);
  const std::uint64_t digits = decimal_digits(fraction) >> (is_large ? 32U : 0U);
  *text = '-';
  text = put_unsigned(whole, text + (number < 0 ? 1 : 0));
  *text = '.';
  return put_digits(digits, 8 - (static_cast<unsigned>(std::countl_zero(digits | 1U)) / 8),
                    text + 1);
}

}  // namespace

// std::to_chars chooses other digits for some numbers, which would move keys.
char* put_double(double number, char* text) {
  char* const end = put_short_decimal(number, text);
  return end != nullptr ? end
                        : nlohmann::detail::to_chars(text, text + kJsonNumberBytesMax, number);
}

}  // namespace weir::internal
