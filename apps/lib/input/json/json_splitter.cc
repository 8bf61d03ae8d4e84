#include "apps/lib/input/json/json_splitter.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <charconv>
#include <optional>

namespace weir::exporting {
namespace {

constexpr int kJsonDepthMax = 500;
constexpr std::string_view kEscapeLetters = "\"\\/bfnrt";
constexpr std::string_view kEscapedBytes = "\"\\/\b\f\n\r\t";

// The code unit of a \uXXXX at the start of `text`.
std::optional<std::uint32_t> escaped_unit(std::string_view text) {
  std::uint32_t unit = 0;
  if (text.size() < 6 || !text.starts_with("\\u") ||
      std::from_chars(text.data() + 2, text.data() + 6, unit, 16).ptr != text.data() + 6) {
    return std::nullopt;
  }
  return unit;
}

void append_utf8(std::uint32_t code, std::string& out) {
  if (code < 0x80) {
    out += static_cast<char>(code);
    return;
  }
  const unsigned followers = 1U + (code >= 0x800 ? 1U : 0U) + (code >= 0x10000 ? 1U : 0U);
  out += static_cast<char>((0xFF80U >> followers) | (code >> (6 * followers)));
  for (unsigned i = followers; i-- > 0;) {
    out += static_cast<char>(0x80U | ((code >> (6 * i)) & 0x3FU));
  }
}

// Decodes the valid escape at the start of `text` and removes it. False for half a surrogate pair.
bool decode_escape(std::string_view& text, std::string& out) {
  std::optional<std::uint32_t> code = escaped_unit(text);
  if (!code) {
    out += kEscapedBytes[kEscapeLetters.find(text[1])];
    text.remove_prefix(2);
    return true;
  }
  text.remove_prefix(6);
  if (*code >= 0xD800 && *code < 0xE000) {
    const std::uint32_t low = escaped_unit(text).value_or(0);
    if (*code >= 0xDC00 || low < 0xDC00 || low >= 0xE000) {
      return false;
    }
    code = 0x10000 + ((*code - 0xD800) << 10U) + (low - 0xDC00);
    text.remove_prefix(6);
  }
  append_utf8(*code, out);
  return true;
}

}  // namespace

std::size_t json_number_size(std::string_view text) {
  const char* at = text.data();
  const char* const end = at + text.size();
  const auto take = [&](char one, char other) {
    const bool found = at != end && (*at == one || *at == other);
    at += found ? 1 : 0;
    return found;
  };
  const auto take_digits = [&] {
    const char* const start = at;
    while (at != end && *at >= '0' && *at <= '9') {
      ++at;
    }
    return at != start;
  };
  take('-', '-');
  if ((!take('0', '0') && !take_digits()) || (take('.', '.') && !take_digits())) {
    return 0;
  }
  if (take('e', 'E')) {
    take('+', '-');
    if (!take_digits()) {
      return 0;
    }
  }
  return static_cast<std::size_t>(at - text.data());
}

Result<ExportValue> JsonSplitter::split(std::string_view json, std::vector<ExportMember>& members) {
  at_ = json.data();
  end_ = at_ + json.size();
  ExportValue value;
  if (read_value(0, value, &members) &&
      (value.kind != ExportValue::Kind::kString || unquote(value.text))) {
    skip_space();
    if (at_ == end_) {
      return value;
    }
  }
  return Error(Errc::kInvalidRecord, fmt::format("invalid JSON at byte {}", at_ - json.data()));
}

Result<std::vector<ExportMember>> JsonSplitter::elements(std::string_view array) {
  at_ = array.data();
  end_ = at_ + array.size();
  std::vector<ExportMember> elements;
  if (!take('[') || !read_array(0, &elements)) {
    return Error(Errc::kInvalidRecord, "a string in the array is not valid Unicode");
  }
  return elements;
}

bool JsonSplitter::read_member_value(std::string_view rest, ExportValue& value) {
  at_ = rest.data();
  end_ = at_ + rest.size();
  return read_value(1, value, nullptr) &&
         (value.kind != ExportValue::Kind::kString || unquote(value.text));
}

void JsonSplitter::skip_space() {
  while (at_ != end_ && (*at_ == ' ' || *at_ == '\n' || *at_ == '\r' || *at_ == '\t')) {
    ++at_;
  }
}

bool JsonSplitter::take(char expected) {
  if (at_ != end_ && *at_ != expected) {
    skip_space();
  }
  if (at_ == end_ || *at_ != expected) {
    return false;
  }
  ++at_;
  return true;
}

bool JsonSplitter::skip_word(std::string_view word) {
  if (!std::string_view(at_, end_).starts_with(word)) {
    return false;
  }
  at_ += word.size();
  return true;
}

bool JsonSplitter::skip_escape() {
  const std::string_view rest(at_, end_);
  if (rest.size() >= 2 && kEscapeLetters.find(rest[1]) != std::string_view::npos) {
    at_ += 2;
    return true;
  }
  if (escaped_unit(rest)) {
    at_ += 6;
    return true;
  }
  return false;
}

// Starts behind the opening quote.
bool JsonSplitter::skip_string() {
  const char* const start = at_;
  unsigned bits = 0;
  has_escapes_ = false;
  for (;;) {
    const char* at = at_;  // a local stays in a register
    while (at != end_ && *at != '"' && *at != '\\' && static_cast<unsigned char>(*at) >= 0x20) {
      bits |= static_cast<unsigned char>(*at++);
    }
    at_ = at;
    if (at != end_ && *at == '"') {
      ++at_;
      return bits < 0x80 || is_utf8(std::string_view(start, at));
    }
    if (at == end_ || *at != '\\' || !skip_escape()) {
      return false;
    }
    has_escapes_ = true;
  }
}

bool JsonSplitter::unquote(std::string_view& text) {
  text = text.substr(1, text.size() - 2);
  if (!has_escapes_) {
    return true;
  }
  scratch_.clear();
  for (std::size_t at = text.find('\\'); at != std::string_view::npos; at = text.find('\\')) {
    scratch_.append(text.substr(0, at));
    text.remove_prefix(at);
    if (!decode_escape(text, scratch_)) {
      return false;
    }
  }
  text = arena_.keep(scratch_.append(text));
  return true;
}

bool JsonSplitter::read_array(int depth, std::vector<ExportMember>* members) {
  if (take(']')) {
    return true;
  }
  do {
    ExportValue element;
    if (!read_value(depth + 1, element, nullptr)) {
      return false;
    }
    if (members != nullptr) {
      if (element.kind == ExportValue::Kind::kString && !unquote(element.text)) {
        return false;
      }
      members->push_back({{}, element});
    }
  } while (take(','));
  return take(']');
}

bool JsonSplitter::read_object(int depth, std::vector<ExportMember>* members) {
  if (take('}')) {
    return true;
  }
  do {
    if (!take('"')) {
      return false;
    }
    const char* const quote = at_ - 1;
    if (!skip_string()) {
      return false;
    }
    ExportMember member{std::string_view(quote, at_), {}};
    if ((members != nullptr && !unquote(member.name)) || !take(':') ||
        !read_value(depth + 1, member.value, nullptr)) {
      return false;
    }
    if (members != nullptr) {
      if (member.value.kind == ExportValue::Kind::kString && !unquote(member.value.text)) {
        return false;
      }
      members->push_back(member);
    }
  } while (take(','));
  return take('}');
}

bool JsonSplitter::read_value(int depth, ExportValue& value, std::vector<ExportMember>* members) {
  skip_space();
  if (at_ == end_ || depth > kJsonDepthMax) {
    return false;
  }
  const char* const start = at_;
  bool is_valid = false;
  switch (*start) {
    case '"':
      value.kind = ExportValue::Kind::kString;
      is_valid = take('"') && skip_string();
      break;
    case '{':
      value.kind = ExportValue::Kind::kObject;
      is_valid = take('{') && read_object(depth, members);
      break;
    case '[':
      value.kind = ExportValue::Kind::kArray;
      is_valid = take('[') && read_array(depth, nullptr);
      break;
    case 't':
    case 'f':
      value.kind = ExportValue::Kind::kBoolean;
      is_valid = skip_word("true") || skip_word("false");
      break;
    case 'n':
      value.kind = ExportValue::Kind::kNull;
      is_valid = skip_word("null");
      break;
    default:
      value.kind = ExportValue::Kind::kNumber;
      at_ += json_number_size(std::string_view(at_, end_));
      is_valid = at_ != start;
  }
  value.json = value.text = std::string_view(start, at_);
  return is_valid;
}

}  // namespace weir::exporting
