#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <iterator>

namespace weir {
namespace {

// Size of the well-formed sequence at the start of `bytes`, which are not empty; 0 when there is
// none.
std::size_t utf8_sequence(std::string_view bytes) {
  const auto at = [&bytes](std::size_t i) { return static_cast<unsigned char>(bytes[i]); };
  const unsigned first = at(0);
  if (first < 0x80U) {
    return 1;
  }
  const std::size_t size = first >= 0xF0U ? 4 : first >= 0xE0U ? 3 : 2;
  if (first < 0xC2U || first > 0xF4U || size > bytes.size()) {
    return 0;
  }
  // The second byte excludes overlong forms, surrogates and what is above U+10FFFF.
  const unsigned low = first == 0xE0U ? 0xA0U : first == 0xF0U ? 0x90U : 0x80U;
  const unsigned high = first == 0xEDU ? 0x9FU : first == 0xF4U ? 0x8FU : 0xBFU;
  if (at(1) < low || at(1) > high) {
    return 0;
  }
  for (std::size_t i = 2; i < size; ++i) {
    if ((at(i) & 0xC0U) != 0x80U) {
      return 0;
    }
  }
  return size;
}

void append_escaped(std::string& text, char c) {
  switch (c) {
    case '"':
      text += "\\\"";
      break;
    case '\\':
      text += "\\\\";
      break;
    case '\n':
      text += "\\n";
      break;
    case '\r':
      text += "\\r";
      break;
    case '\t':
      text += "\\t";
      break;
    default:
      if (static_cast<unsigned char>(c) < 0x20U) {
        text += fmt::format("\\u{:04x}", static_cast<unsigned char>(c));
      } else {
        text += c;
      }
  }
}

}  // namespace

std::string hex_text(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  text.reserve(bytes.size() * 2);
  for (const char byte : bytes) {
    const auto value = static_cast<unsigned char>(byte);
    text += kDigits[value >> 4U];
    text += kDigits[value & 15U];
  }
  return text;
}

bool is_utf8(std::string_view bytes) {
  for (std::uint64_t word = 0; bytes.size() >= sizeof(word); bytes.remove_prefix(sizeof(word))) {
    std::memcpy(&word, bytes.data(), sizeof(word));
    if ((word & 0x8080'8080'8080'8080U) != 0) {
      break;
    }
  }
  while (!bytes.empty()) {
    const std::size_t size = utf8_sequence(bytes);
    if (size == 0) {
      return false;
    }
    bytes.remove_prefix(size);
  }
  return true;
}

std::string json_string(std::string_view text) {
  const auto is_special = [](char byte) {
    return byte < ' ' || byte > '~' || byte == '"' || byte == '\\';
  };
  const ByteView plain(text.begin(), std::ranges::find_if(text, is_special));
  std::string quoted;
  quoted.reserve(text.size() + 2);
  (quoted += '"') += plain;
  text.remove_prefix(plain.size());
  while (!text.empty()) {
    const std::size_t size = utf8_sequence(text);
    if (size == 0) {
      quoted += "\xEF\xBF\xBD";  // U+FFFD
    } else if (size == 1) {
      append_escaped(quoted, text.front());
    } else {
      quoted += text.substr(0, size);
    }
    text.remove_prefix(size == 0 ? 1 : size);
  }
  return quoted += '"';
}

std::string json_bytes(const NullableBytes& bytes) {
  if (bytes.is_null()) {
    return "null";
  }
  return is_utf8(bytes.view()) ? json_string(bytes.view())
                               : fmt::format(R"({{"hex":"{}"}})", hex_text(bytes.view()));
}

}  // namespace weir
