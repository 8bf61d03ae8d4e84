#include "apps/lib/input/price_text.h"

#include "apps/lib/input/ascii.h"

#include <array>
#include <span>

namespace weir::cli {
namespace {

// The single bytes are from Windows-1252. A spelling precedes those that it contains.
constexpr auto kSpaces =
    std::to_array<std::string_view>({" ", "\u00A0", "\u202F", "\u2009", "\xA0"});
constexpr auto kApostrophes = std::to_array<std::string_view>({"'", "\u2019"});
constexpr auto kMinusSigns = std::to_array<std::string_view>({"-", "\u2212"});
constexpr auto kCurrencies = std::to_array<std::string_view>(
    {"US$", "HK$", "NZ$", "CA$", "A$",  "C$",  "R$",  "S$",   "$",    "€",   "£",
     "¥",   "￥",  "₹",   "₩",   "₽",   "₺",   "₪",   "₫",    "₴",    "₱",   "₦",
     "฿",   "₿",   "zł",  "Kč",  "kr",  "USD", "EUR", "GBP",  "JPY",  "CHF", "CAD",
     "AUD", "NZD", "CNY", "HKD", "SGD", "INR", "KRW", "SEK",  "NOK",  "DKK", "PLN",
     "CZK", "HUF", "RUB", "TRY", "BRL", "MXN", "ZAR", "\x80", "\xA3", "\xA5"});

bool strip_prefix(std::string_view& text, std::span<const std::string_view> choices) {
  const auto found = std::ranges::find_if(choices, [text](std::string_view choice) {
    return text.starts_with(choice.front()) && text.starts_with(choice);
  });
  if (found == choices.end()) {
    return false;
  }
  text.remove_prefix(found->size());
  return true;
}

// Removes one of `choices` from either end.
bool strip_affix(std::string_view& text, std::span<const std::string_view> choices) {
  const auto found = std::ranges::find_if(choices, [text](std::string_view choice) {
    return text.ends_with(choice.back()) && text.ends_with(choice);
  });
  if (found == choices.end()) {
    return strip_prefix(text, choices);
  }
  text.remove_suffix(found->size());
  return true;
}

bool strip_parentheses(std::string_view& text) {
  if (!text.starts_with('(') || !text.ends_with(')')) {
    return false;
  }
  text = text.substr(1, text.size() - 2);
  return true;
}

std::size_t move_digits(std::string_view& text, std::string& out) {
  const auto count =
      static_cast<std::size_t>(std::ranges::find_if_not(text, is_digit) - text.begin());
  out += text.substr(0, count);
  text.remove_prefix(count);
  return count;
}

// Appends an unsigned number to `sign`, with a decimal point and without grouping.
std::string plain_number(std::string_view sign, std::string_view text, char decimal) {
  const std::array<std::string_view, 1> grouping{decimal == '.' ? "," : "."};
  std::string out(sign);
  const bool has_leading_zero = text.starts_with('0');
  std::size_t digits = move_digits(text, out);
  const bool may_group = digits >= 1 && digits <= 3 && !has_leading_zero;
  // The last group has three digits. Earlier ones have two in India.
  std::size_t group = 3;
  while (may_group && !text.empty() && text[0] != decimal && (group == 2 || group == 3) &&
         (strip_prefix(text, grouping) || strip_prefix(text, kSpaces) ||
          strip_prefix(text, kApostrophes))) {
    group = move_digits(text, out);
  }
  if (text.starts_with(decimal)) {
    text.remove_prefix(1);
    out += '.';
    digits += move_digits(text, out);
  }
  const bool has_exponent = text.size() > 1 && (text[0] == 'e' || text[0] == 'E') &&
                            text.find_first_not_of("+-0123456789", 1) == std::string_view::npos;
  if (digits == 0 || group != 3 || (!text.empty() && !has_exponent)) {
    return {};
  }
  out += text;
  return out;
}

}  // namespace

PriceReadings read_price(std::string_view text) {
  std::string_view sign;
  while (!text.empty() && (!is_digit(text.front()) || !is_digit(text.back()))) {
    if (sign.empty() && text.starts_with('+')) {
      sign = "+";
      text.remove_prefix(1);
    } else if (sign.empty() && !text.ends_with(",-") &&
               !text.ends_with(".-") &&  // "10,-" is not negative
               (strip_affix(text, kMinusSigns) || strip_parentheses(text))) {
      sign = "-";
    } else if (!strip_affix(text, kCurrencies) && !strip_affix(text, kSpaces)) {
      break;
    }
  }
  return {plain_number(sign, text, '.'), plain_number(sign, text, ',')};
}

}  // namespace weir::cli
