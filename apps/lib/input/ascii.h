#pragma once

#include <weir/runtime/internal/text.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

namespace weir::cli {

using weir::internal::lower_case;

inline bool is_digit(char byte) {
  return byte >= '0' && byte <= '9';
}

inline bool is_upper(char byte) {
  return byte >= 'A' && byte <= 'Z';
}

// Returns nullopt unless the whole text is a number without a sign.
inline std::optional<std::int64_t> whole_number(std::string_view text) {
  std::int64_t value = 0;
  if (!std::ranges::all_of(text, is_digit) ||
      std::from_chars(text.data(), text.data() + text.size(), value).ec != std::errc()) {
    return std::nullopt;
  }
  return value;
}

// The length of the JSON number at the start of `text` without its exponent, or 0 if there is none.
inline std::size_t plain_decimal_size(std::string_view text) {
  const char* const end = text.data() + text.size();
  const auto skip_digits = [end](const char* at) {
    while (at != end && is_digit(*at)) {
      ++at;
    }
    return at;
  };
  const char* const first = text.data() + (text.starts_with('-') ? 1 : 0);
  const char* const point = skip_digits(first);
  if (point == first || (*first == '0' && point != first + 1)) {
    return 0;
  }
  const char* const last = point != end && *point == '.' ? skip_digits(point + 1) : point;
  return last == point + 1 ? 0 : static_cast<std::size_t>(last - text.data());
}

// As `==`, but it calls no function for texts of 4 to 16 bytes.
inline bool has_same_bytes(std::string_view a, std::string_view b) {
  const auto has_same_ends = [&](std::size_t size) {
    const std::size_t last = a.size() - size;
    return std::memcmp(a.data(), b.data(), size) == 0 &&
           std::memcmp(a.data() + last, b.data() + last, size) == 0;
  };
  if (a.size() != b.size() || a.size() < 4 || a.size() > 16) {
    return a == b;
  }
  return a.size() < 8 ? has_same_ends(4) : has_same_ends(8);
}

}  // namespace weir::cli
