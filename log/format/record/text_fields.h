#pragma once

#include <charconv>
#include <string_view>

// Fields of the log's text files and of its files' names.

namespace weir::log {

// Takes off `rest` what stands before `separator`, and the separator; all of it when there is none.
inline std::string_view take_field(std::string_view& rest, char separator) {
  const std::size_t at = rest.find(separator);
  const std::string_view field = rest.substr(0, at);
  rest.remove_prefix(at == std::string_view::npos ? rest.size() : at + 1);
  return field;
}

// Whether all of `text` is a decimal number that T holds; only then `*value` means anything.
template <class T>
bool parse_decimal(std::string_view text, T* value) {
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), *value);
  return error == std::errc() && end == text.data() + text.size();
}

// The same, and not negative.
template <class T>
bool parse_natural(std::string_view text, T* value) {
  return parse_decimal(text, value) && *value >= 0;
}

}  // namespace weir::log
