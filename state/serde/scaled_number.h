#pragma once

#include <cstdint>
#include <string>
#include <string_view>

// The text of a number that is held as a count of 10^-scale, for a scale of 0 to 18.

namespace weir::internal {

struct ScaledNumber {
  enum class Fit { kExact, kRoundedDown, kOutOfRange, kNoNumber };

  Fit fit = Fit::kNoNumber;
  std::int64_t unscaled = 0;

  friend bool operator==(const ScaledNumber&, const ScaledNumber&) = default;
};

// Accepts JSON's numbers, and also "+1", "007", ".5" and "5.".
ScaledNumber parse_scaled(std::string_view text, int scale);

// Writes all places, and returns the end. It needs room for kJsonNumberBytesMax bytes.
char* put_scaled(std::int64_t unscaled, int scale, char* text);

// What a number that is not exact must be, such as "a number with at most 2 decimal places".
std::string decimal_requirement(ScaledNumber::Fit fit, int scale);

}  // namespace weir::internal
