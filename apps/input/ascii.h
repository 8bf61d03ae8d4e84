#pragma once

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::cli {

inline bool is_digit(char byte) {
  return byte >= '0' && byte <= '9';
}

inline bool is_upper(char byte) {
  return byte >= 'A' && byte <= 'Z';
}

inline std::string lower_case(std::string_view text) {
  std::string result(text);
  for (char& byte : result) {
    byte = is_upper(byte) ? static_cast<char>(byte - 'A' + 'a') : byte;
  }
  return result;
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

}  // namespace weir::cli
