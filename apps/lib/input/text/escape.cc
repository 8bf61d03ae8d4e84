#include "apps/lib/input/text/escape.h"

#include <weir/runtime/json_text.h>

#include <algorithm>
#include <bit>

namespace weir::cli {
namespace {

// Size in bytes of the character at the start of `text`; 0 if it must be escaped.
std::size_t printable_size(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0x80) {
    return first >= 0x20 && first != 0x7f ? 1 : 0;
  }
  const auto size = static_cast<std::size_t>(std::countl_one(first));
  const std::string_view character = text.substr(0, size);
  if (!is_utf8(character)) {
    return 0;
  }
  unsigned code = first & (0x7fU >> size);
  for (const char byte : character.substr(1)) {
    code = (code << 6U) | (static_cast<unsigned char>(byte) & 0x3fU);
  }
  const bool is_control =
      code < 0xa0 || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
  return is_control ? 0 : size;
}

std::string escape_sequence(unsigned char byte) {
  constexpr std::string_view kHexDigits = "0123456789abcdef";
  switch (byte) {
    case '\t':
      return "\\t";
    case '\n':
      return "\\n";
    case '\r':
      return "\\r";
    default:
      return {'\\', 'x', kHexDigits[byte / 16U], kHexDigits[byte % 16U]};
  }
}

}  // namespace

std::string escaped(std::string_view text) {
  std::string result;
  append_escaped(text, result);
  return result;
}

void append_escaped(std::string_view text, std::string& out) {
  const auto is_special = [](char byte) { return byte < ' ' || byte > '~'; };
  const std::string_view plain(text.begin(), std::find_if(text.begin(), text.end(), is_special));
  out += plain;
  text.remove_prefix(plain.size());
  while (!text.empty()) {
    if (const std::size_t size = printable_size(text); size > 0) {
      out += text.substr(0, size);
      text.remove_prefix(size);
    } else {
      out += escape_sequence(static_cast<unsigned char>(text.front()));
      text.remove_prefix(1);
    }
  }
}

std::string escaped_lines(std::string_view text) {
  std::string result;
  for (;;) {
    const std::size_t end = text.find_first_of("\n\t");
    result += escaped(text.substr(0, end));
    if (end == std::string_view::npos) {
      return result;
    }
    result += text[end];
    text.remove_prefix(end + 1);
  }
}

}  // namespace weir::cli
