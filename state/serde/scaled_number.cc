#include "state/serde/scaled_number.h"

#include "state/serde/json_digits.h"

#include <weir/runtime/json_text.h>
#include <weir/state/decimal.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

namespace weir::internal {
namespace {

std::string_view take_scaled_digits(std::string_view& text) {
  const std::string_view digits(
      text.begin(), std::ranges::find_if(text, [](char byte) { return byte < '0' || byte > '9'; }));
  text.remove_prefix(digits.size());
  return digits;
}

// Returns whether it is a minus.
bool take_scaled_sign(std::string_view& text) {
  const bool is_negative = text.starts_with('-');
  text.remove_prefix(is_negative || text.starts_with('+') ? 1 : 0);
  return is_negative;
}

// `text` is what follows the digits.
std::optional<std::int64_t> scaled_exponent(std::string_view text) {
  if (text.empty()) {
    return 0;
  }
  if (text.front() != 'e' && text.front() != 'E') {
    return std::nullopt;
  }
  text.remove_prefix(1);
  const bool is_negative = take_scaled_sign(text);
  const std::string_view digits = take_scaled_digits(text);
  if (digits.empty() || !text.empty()) {
    return std::nullopt;
  }
  std::int32_t exponent = INT32_MAX;  // stays if there are too many digits
  std::from_chars(digits.data(), digits.data() + digits.size(), exponent);
  return is_negative ? -exponent : exponent;
}

// Saturates above every magnitude that is in range.
std::uint64_t with_scaled_digit(std::uint64_t magnitude, char digit) {
  constexpr std::uint64_t kBeyond = 10'000'000'000'000'000'000U;
  return magnitude >= kBeyond / 10 ? kBeyond
                                   : (magnitude * 10) + static_cast<std::uint64_t>(digit - '0');
}

}  // namespace

ScaledNumber parse_scaled(std::string_view text, int scale) {
  using Fit = ScaledNumber::Fit;
  const bool is_negative = take_scaled_sign(text);
  const std::string_view whole = take_scaled_digits(text);
  text.remove_prefix(text.starts_with('.') ? 1 : 0);
  const std::string_view fraction = take_scaled_digits(text);
  const std::optional<std::int64_t> exponent = scaled_exponent(text);
  if (!exponent || (whole.empty() && fraction.empty())) {
    return {};
  }
  std::int64_t wanted = std::ssize(whole) + *exponent + scale;  // digits of the unscaled number
  std::uint64_t magnitude = 0;
  bool is_cut = false;
  for (const std::string_view digits : {whole, fraction}) {
    for (const char digit : digits) {
      is_cut = is_cut || (wanted <= 0 && digit != '0');
      magnitude = wanted-- > 0 ? with_scaled_digit(magnitude, digit) : magnitude;
    }
  }
  constexpr std::int64_t kZerosMax = 20;  // they take any other number than 0 out of range
  for (wanted = std::min(wanted, kZerosMax); wanted > 0; --wanted) {
    magnitude = with_scaled_digit(magnitude, '0');
  }
  magnitude += is_negative && is_cut ? 1 : 0;
  if (magnitude > std::uint64_t{INT64_MAX} + (is_negative ? 1 : 0)) {
    return {Fit::kOutOfRange};
  }
  return {is_cut ? Fit::kRoundedDown : Fit::kExact,
          static_cast<std::int64_t>(is_negative ? 0 - magnitude : magnitude)};
}

char* put_scaled(std::int64_t unscaled, int scale, char* text) {
  const auto bits = static_cast<std::uint64_t>(unscaled);
  const std::uint64_t magnitude = unscaled < 0 ? 0 - bits : bits;
  const auto one = static_cast<std::uint64_t>(power_of_ten(scale));
  *text = '-';
  char* const point = put_unsigned(magnitude / one, text + (unscaled < 0 ? 1 : 0));
  if (scale == 0) {
    return point;
  }
  // The leading 1 keeps the zeros after the point, which then replaces it.
  char* const end = put_unsigned(one + (magnitude % one), point);
  *point = '.';
  return end;
}

std::string decimal_text(std::int64_t unscaled, int scale) {
  std::array<char, kJsonNumberBytesMax> text{};
  return {text.data(), put_scaled(unscaled, scale, text.data())};
}

std::string decimal_requirement(ScaledNumber::Fit fit, int scale) {
  if (fit == ScaledNumber::Fit::kOutOfRange) {
    return fmt::format("a number from {} to {}", decimal_text(INT64_MIN, scale),
                       decimal_text(INT64_MAX, scale));
  }
  return fmt::format("a number with at most {} decimal place{}", scale, scale == 1 ? "" : "s");
}

Result<std::int64_t> unscaled_decimal(std::string_view text, int scale) {
  constexpr std::size_t kShownBytesMax = 64;
  const ScaledNumber number = parse_scaled(text, scale);
  if (number.fit == ScaledNumber::Fit::kExact) {
    return number.unscaled;
  }
  return Error(Errc::kInvalidArgument, fmt::format("{} is not {}; correct it or the type",
                                                   json_string(text.substr(0, kShownBytesMax)),
                                                   decimal_requirement(number.fit, scale)));
}

}  // namespace weir::internal
