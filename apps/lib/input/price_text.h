#pragma once

#include <string>
#include <string_view>

namespace weir::cli {

// The meanings of a formatted price under both decimal separators, in the syntax of parse_price().
// "1,234" has two. A reading is empty if the text is not a number under that convention.
struct PriceReadings {
  std::string point;
  std::string comma;

  bool is_valid() const { return !point.empty() || !comma.empty(); }
  bool is_ambiguous() const { return !point.empty() && !comma.empty() && point != comma; }
};

// Accepts currency signs, digit grouping and accounting negatives: "$1,234.50", "(1 234,5 EUR)".
PriceReadings read_price(std::string_view text);

}  // namespace weir::cli
