#include "apps/lib/input/narrow_numbers.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/json/json_splitter.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::cli {
namespace {

// Of "e-7" or "". Beyond its bound, every number that fits a line is zero or has no fraction.
std::int64_t exponent_value(std::string_view text) {
  constexpr std::int64_t kExponentMax = std::int64_t{1} << 40U;
  if (text.empty()) {
    return 0;
  }
  const std::int64_t size =
      std::min(whole_number(text.substr(text.find_first_not_of("eE+-"))).value_or(kExponentMax),
               kExponentMax);
  return text[1] == '-' ? -size : size;
}

// Requires: `dropped` does not end with a zero.
bool rounds_away(char last_kept, std::string_view dropped, std::string_view mode) {
  const bool is_even_tie = dropped == "5" && (last_kept - '0') % 2 == 0;
  return mode != "down" && dropped.front() >= '5' && (mode == "half-up" || !is_even_tie);
}

}  // namespace

bool may_exceed_scale(std::string_view text, int scale) {
  const auto last = std::find_if_not(text.rbegin(), text.rend(), is_digit);
  return last != text.rend() &&
         (*last == '.' ? last - text.rbegin() > scale : last + 1 != text.rend());
}

Result<std::string> fit_to_scale(std::string_view text, int scale, std::string_view mode) {
  if (text.empty() || exporting::json_number_size(text) != text.size()) {
    return std::string(text);
  }
  const std::string_view mantissa = text.substr(0, text.find_first_of("eE"));
  const std::string_view fraction =
      mantissa.substr(std::min(mantissa.find('.'), mantissa.size() - 1) + 1);
  std::int64_t excess = std::ssize(fraction) - exponent_value(text.substr(mantissa.size())) - scale;
  std::string digits(mantissa);
  std::erase_if(digits, [](char byte) { return !is_digit(byte); });
  for (; digits.ends_with('0'); --excess) {
    digits.pop_back();
  }
  if (excess <= 0 || digits.empty()) {
    return std::string(text);
  }
  if (mode.empty()) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("'{}' is not a number with at most {} decimal places; give its type "
                             "more places, or pass --round half-even",
                             shown_cell(text), scale));
  }
  const auto places = static_cast<std::size_t>(scale);
  const std::size_t dropped = std::min(static_cast<std::size_t>(excess), digits.size() + 1);
  digits.insert(0, places + 2, '0');
  std::string kept = digits.substr(0, digits.size() - dropped);
  if (rounds_away(kept.back(), std::string_view(digits).substr(kept.size()), mode)) {
    auto digit = kept.rbegin();
    for (; *digit == '9'; ++digit) {
      *digit = '0';
    }
    ++*digit;
  }
  const std::size_t first = kept.find_first_not_of('0');
  kept.erase(0, std::min(first, kept.size() - places - 1));
  kept.insert(kept.size() - places, places > 0 ? "." : "");
  return (text.starts_with('-') && first != std::string::npos ? "-" : "") + kept;
}

std::optional<CellValue> character_value(std::string_view text) {
  if (text.size() == 1) {
    return CellValue{json_string(text)};
  }
  if (!text.empty() && exporting::json_number_size(text) == text.size()) {
    return CellValue{std::string(text), CellValue::kCharacterCode};
  }
  return std::nullopt;
}

}  // namespace weir::cli
