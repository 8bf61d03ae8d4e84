#pragma once

#include <charconv>
#include <optional>
#include <string>
#include <string_view>

// Text encodings that several of Weir's libraries need. Not part of the public API.

namespace weir::internal {

// The variants of RFC 4648.
enum class Base64Form {
  kStandard,  // with padding; only the canonical encoding is accepted
  kUrlSafe,   // without padding; as in Java, unused bits of the last digit are ignored
};

std::string to_base64(std::string_view bytes, Base64Form form = Base64Form::kStandard);
// Returns nullopt if `text` is not valid in this form.
std::optional<std::string> from_base64(std::string_view text,
                                       Base64Form form = Base64Form::kStandard);

// Decodes each %XX. A percent sign without two hexadecimal digits is kept.
std::string percent_decoded(std::string_view text);

// Returns `text` without the leading and trailing characters that are in `blanks`.
std::string_view trimmed(std::string_view text, std::string_view blanks);

// Both change only ASCII letters, whatever the locale is.
std::string lower_case(std::string_view text);
std::string upper_case(std::string_view text);

// Returns nullopt unless all of `text` is an integer that `Integer` holds. A plus sign, a blank or
// a prefix such as 0x is refused.
template <class Integer>
std::optional<Integer> parse_integer(std::string_view text, int base = 10) {
  Integer value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value, base);
  if (error != std::errc() || end != text.data() + text.size()) {
    return std::nullopt;
  }
  return value;
}

// The inverse of hex_text(). Returns nullopt unless `text` is pairs of hexadecimal digits, in
// either case.
std::optional<std::string> parse_hex(std::string_view text);

}  // namespace weir::internal
