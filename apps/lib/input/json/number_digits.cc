#include "apps/lib/input/json/number_digits.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <climits>
#include <limits>

namespace weir::exporting {
namespace {

bool is_same_decimal(const NumberDigits& one, const NumberDigits& other) {
  std::size_t at = 0;
  for (const char digit : one.digits) {
    at += other.digits.substr(at).starts_with('.') ? 1U : 0U;
    if (digit != '.') {
      if (!other.digits.substr(at).starts_with(digit)) {
        return false;
      }
      ++at;
    }
  }
  return at == other.digits.size() && one.exponent == other.exponent;
}

}  // namespace

NumberDigits digits_of(std::string_view text) {
  int power = 0;
  if (const std::size_t mark = text.find_first_of("eE"); mark != std::string_view::npos) {
    const std::string_view rest = text.substr(mark + 1);
    const char* const begin = rest.data() + (rest.starts_with('+') ? 1 : 0);
    if (std::from_chars(begin, rest.data() + rest.size(), power).ec ==
        std::errc::result_out_of_range) {
      power = rest.starts_with('-') ? INT_MIN : INT_MAX;
    }
    text = text.substr(0, mark);
  }
  const std::size_t first = text.find_first_of("123456789");
  if (first == std::string_view::npos) {
    return {};
  }
  const std::size_t last = text.find_last_of("123456789");
  const std::size_t point = std::min(text.find('.'), text.find_last_of("0123456789") + 1);
  const auto distance = static_cast<std::int64_t>(point) - static_cast<std::int64_t>(last);
  return {text.substr(first, last - first + 1), power + distance - (last < point ? 1 : 0)};
}

template <class Float>
bool float_would_round(std::string_view text) {
  constexpr auto kSafeDigits = static_cast<std::size_t>(std::numeric_limits<Float>::digits10);
  if (text.size() <= kSafeDigits) {
    return false;
  }
  const NumberDigits given = digits_of(text);
  if (given.count() <= kSafeDigits) {
    return false;
  }
  Float value = 0;
  text.remove_prefix(text.find_first_not_of(" +"));
  if (std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc()) {
    return false;
  }
  std::array<char, 128> buffer{};
  char* const begin = buffer.data();
  const auto gives_it_back = [&](std::to_chars_result printed) {
    return printed.ec == std::errc() &&
           is_same_decimal(given, digits_of(std::string_view(begin, printed.ptr)));
  };
  constexpr auto kForm = std::chars_format::scientific;
  const int precision = static_cast<int>(std::min(given.count() - 1, buffer.size()));
  return !gives_it_back(std::to_chars(begin, begin + buffer.size(), value, kForm)) &&
         !gives_it_back(std::to_chars(begin, begin + buffer.size(), value, kForm, precision));
}

template bool float_would_round<float>(std::string_view text);
template bool float_would_round<double>(std::string_view text);

}  // namespace weir::exporting
