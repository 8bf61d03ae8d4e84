#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace weir::exporting {

// A number's significant digits, which may have a point among them, times ten to the `exponent`.
struct NumberDigits {
  std::string_view digits;  // empty for zero
  std::int64_t exponent = 0;

  std::size_t count() const { return digits.size() - (digits.contains('.') ? 1 : 0); }
};

// Text that is no number gives a meaningless result.
NumberDigits digits_of(std::string_view text);

// A number survives if the nearest float gives it back, in its shortest form or with as many digits
// as the number has. So 0.1 and 0.10000000000000001 do, and 9007199254740993 does not.
template <class Float>
bool float_would_round(std::string_view text);

}  // namespace weir::exporting
