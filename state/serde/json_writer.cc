#include "state/serde/json_scan.h"
#include "state/serde/json_visitor.h"

#include <weir/runtime/json_text.h>
#include <weir/state/json_document.h>
#include <weir/state/json_shape.h>
#include <weir/state/serde.h>

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <chrono>
#include <cmath>
#include <cstring>
#include <vector>

namespace weir::internal {
namespace {

// Collects small pieces on the stack, because each append to a std::string is a call.
class JsonOutput {
 public:
  // NOLINTNEXTLINE(cppcoreguidelines-pro-type-member-init): the buffer is written before it is read
  explicit JsonOutput(std::string& out) : out_(out) {}

  // Room for `count` bytes, at most 64. Call advance() with the end of what was written.
  char* room(std::size_t count) {
    if (buffer_.size() - size_ < count) [[unlikely]] {
      flush();
    }
    return buffer_.data() + size_;
  }
  void advance(const char* end) { size_ = static_cast<std::size_t>(end - buffer_.data()); }
  void operator+=(char byte) {
    *room(1) = byte;
    ++size_;
  }
  void operator+=(std::string_view text) {
    if (buffer_.size() - size_ < text.size()) [[unlikely]] {
      flush().append(text);
    } else {
      copy(text, buffer_.data() + size_);
      size_ += text.size();
    }
  }
  // Requires: the last byte was added alone.
  void remove_trailing_comma() { size_ -= buffer_[size_ - 1] == ',' ? 1U : 0U; }
  std::string& flush() { return out_.append(buffer_.data(), std::exchange(size_, 0)); }

 private:
  // Not memcpy(): for a size with a known bound, g++ uses an instruction that is slow to start.
  static void copy(std::string_view text, char* to) {
    constexpr std::size_t kWord = 8;
    if (text.size() < kWord) {
      for (const char byte : text) {
        *to++ = byte;
      }
      return;
    }
    const std::size_t last = text.size() - kWord;
    for (std::size_t at = 0; at < last; at += kWord) {
      std::memcpy(to + at, text.data() + at, kWord);
    }
    std::memcpy(to + last, text.data() + last, kWord);
  }

  std::string& out_;
  std::size_t size_ = 0;
  std::array<char, 1024> buffer_;
};

// The eight decimal digits of a number below 10^8, one in each byte, the first in the lowest.
std::uint64_t decimal_digits(std::uint64_t number) {
  const std::uint64_t fours = (number / 10'000) | (number % 10'000 << 32U);
  const std::uint64_t hundreds = (fours * 10'486 >> 20U) & 0x0000'007f'0000'007fU;
  const std::uint64_t twos = hundreds | ((fours - (100 * hundreds)) << 16U);
  const std::uint64_t tens = (twos * 103 >> 10U) & 0x000f'000f'000f'000fU;
  return tens | ((twos - (10 * tens)) << 8U);
}

// Writes eight digits at a time, and up to seven bytes beyond the end that it returns.
char* put_decimal(std::uint64_t number, char* text) {
  constexpr std::uint64_t kGroup = 100'000'000;
  if (std::endian::native != std::endian::little || number >= kGroup * kGroup || number == 0) {
    return std::to_chars(text, text + 20, number).ptr;
  }
  const auto put = [&text](std::uint64_t digits, unsigned skipped) {
    digits = (digits >> (8 * skipped)) + 0x3030'3030'3030'3030U;
    std::memcpy(text, &digits, sizeof(digits));
    text += sizeof(digits) - skipped;
  };
  const std::uint64_t first = decimal_digits(number >= kGroup ? number / kGroup : number);
  put(first, static_cast<unsigned>(std::countr_zero(first)) / 8);
  if (number >= kGroup) {
    put(decimal_digits(number % kGroup), 0);
  }
  return text;
}

// Appends the bytes that nlohmann::json::dump() gives for the same value. Every function returns
// false after it has recorded a problem; the callers then add their part of the path.
class ShapedJsonWriter {
 public:
  using Kind = JsonShape::Kind;

  explicit ShapedJsonWriter(std::string& out) : out_(out) {}

  [[gnu::noinline]] bool write(const JsonShape& shape, void* value) {
    switch (shape.kind) {
      case Kind::kBool:
        out_ += *static_cast<bool*>(value) ? "true" : "false";
        return true;
      case Kind::kString:
        return write_string(*static_cast<std::string*>(value));
      case Kind::kInteger:
      case Kind::kTime:
        is_json_time_text(shape) ? write_nanosecond_time(shape.load(value))
                                 : write_integer(shape, shape.load(value));
        return true;
      case Kind::kFloat:
        return write_float(std::bit_cast<double>(shape.load(value)));
      case Kind::kEnum:
        return write_enum(shape, shape.load(value));
      case Kind::kOptional:
        return write_optional(shape, value);
      case Kind::kConverted:
        return write_converted(shape, value);
      default:
        return write_nested(shape, value);
    }
  }

  void finish() { out_.flush(); }

  std::string error() const {
    return fmt::format("cannot write JSON: {} {}",
                       path_.empty() ? "the value" : "the member '" + path_ + "'", problem_);
  }

 private:
  [[gnu::cold, gnu::noinline]] bool fail(std::string problem) {
    problem_ = std::move(problem);
    return false;
  }
  [[gnu::cold, gnu::noinline]] bool fail_within(std::string_view name) {
    const std::string quoted = json_string(name.substr(0, 64));
    path_.insert(0, "/" + quoted.substr(1, quoted.size() - 2));
    return false;
  }

  [[gnu::noinline]] void write_escape(unsigned char byte) {
    constexpr std::string_view kSpecial = "\"\\\b\t\n\f\r";
    constexpr std::string_view kLetters = "\"\\btnfr";
    if (const std::size_t at = kSpecial.find(static_cast<char>(byte));
        at != std::string_view::npos) {
      out_ += '\\';
      out_ += kLetters[at];
    } else {
      out_ += fmt::format("\\u{:04x}", byte);
    }
  }

  bool write_string(std::string_view text) {
    out_ += '"';
    bool is_ascii = true;
    const char* const end = text.data() + text.size();
    const char* written = text.data();
    for (const char* at = find_json_special(written, end); at != end;
         at = find_json_special(at + 1, end)) {
      if (const auto byte = static_cast<unsigned char>(*at); byte >= 0x80) {
        is_ascii = false;
      } else {
        out_ += std::string_view(written, at);
        write_escape(byte);
        written = at + 1;
      }
    }
    out_ += std::string_view(written, end);
    out_ += '"';
    return is_ascii || is_utf8(text) || fail("is not valid UTF-8");
  }

  void write_integer(const JsonShape& shape, std::uint64_t bits) {
    constexpr std::size_t kBytesMax = 32;
    char* text = out_.room(kBytesMax);
    if (shape.is_signed && static_cast<std::int64_t>(bits) < 0) {
      *text++ = '-';
      bits = 0 - bits;
    }
    out_.advance(put_decimal(bits, text));
  }

  [[gnu::noinline]] void write_nanosecond_time(std::uint64_t bits) {
    constexpr std::int64_t kPerSecond = 1'000'000'000;
    const auto nanos = static_cast<std::int64_t>(bits);
    const bool rounds_down = nanos % kPerSecond < 0;
    const std::chrono::sys_seconds time{
        std::chrono::seconds((nanos / kPerSecond) - (rounds_down ? 1 : 0))};
    const auto day = std::chrono::floor<std::chrono::days>(time);
    const std::chrono::year_month_day date(day);
    const std::chrono::hh_mm_ss clock(time - day);
    out_ +=
        fmt::format("\"{:04}-{:02}-{:02}T{:02}:{:02}:{:02}.{:09}Z\"", static_cast<int>(date.year()),
                    static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()),
                    clock.hours().count(), clock.minutes().count(), clock.seconds().count(),
                    (nanos % kPerSecond) + (rounds_down ? kPerSecond : 0));
  }

  // std::to_chars chooses other digits for some numbers, which would move keys.
  bool write_float(double number) {
    if (!std::isfinite(number)) {
      return fail("is NaN or infinity");
    }
    constexpr std::size_t kBytesMax = 64;
    char* const text = out_.room(kBytesMax);
    out_.advance(nlohmann::detail::to_chars(text, text + kBytesMax, number));
    return true;
  }

  bool write_enum(const JsonShape& shape, std::uint64_t bits) {
    const auto found = std::ranges::find(shape.enumerators, bits, &JsonEnumerator::bits);
    if (found == shape.enumerators.end()) {
      return fail(fmt::format("is {}, which BOOST_DESCRIBE_ENUM does not list",
                              static_cast<std::int64_t>(bits)));
    }
    return write_string(found->name);
  }

  bool write_optional(const JsonShape& shape, void* optional) {
    std::optional<bool> is_written;
    JsonVisitor visitor([&](void* /*key*/, void* value) {
      return is_written.emplace(write(shape.element(), value));
    });
    shape.each(optional, visitor);
    if (!is_written) {
      out_ += "null";
    }
    return is_written.value_or(true);
  }

  bool write_converted(const JsonShape& shape, void* value) {
    try {
      write_json_document(shape.to_document(value), out_.flush(), depth_);
      return true;
    } catch (const std::exception& cause) {
      return fail(fmt::format("is not valid ({})", cause.what()));
    }
  }

  // Each element is followed by a comma. The closing bracket replaces the last one.
  bool write_nested(const JsonShape& shape, void* value) {
    if (depth_ == kJsonDepthMax) {
      return fail("is nested too deeply");
    }
    const bool has_string_keys = shape.kind == Kind::kMap && shape.key().kind == Kind::kString;
    const bool is_object = has_string_keys || shape.kind == Kind::kObject;
    out_ += is_object ? '{' : '[';
    ++depth_;
    bool is_written = false;
    if (shape.kind == Kind::kObject || shape.kind == Kind::kTuple) {
      is_written = write_members(shape, value);
    } else {
      is_written = has_string_keys ? write_entries(shape, value) : write_elements(shape, value);
    }
    --depth_;
    if (!is_written) {
      return false;
    }
    out_.remove_trailing_comma();
    out_ += is_object ? '}' : ']';
    return true;
  }

  [[gnu::flatten]] bool write_members(const JsonShape& shape, void* object) {
    for (const JsonMember& member : shape.members) {
      if (!member.name.empty()) {
        out_ += '"';
        out_ += member.name;
        out_ += '"';
        out_ += ':';
      }
      const JsonShape& type = member.shape();
      void* const value = member.locate(object);
      if (type.kind == Kind::kInteger) {
        write_integer(type, type.load(value));
      } else if (!(type.kind == Kind::kString ? write_string(*static_cast<std::string*>(value))
                                              : write(type, value))) {
        return fail_within(member.name.empty() ? std::to_string(&member - shape.members.data())
                                               : std::string(member.name));
      }
      out_ += ',';
    }
    return true;
  }

  bool write_entries(const JsonShape& shape, void* map) {
    using Entry = std::pair<std::string_view, void*>;
    std::vector<Entry> entries;
    JsonVisitor collector([&](void* key, void* value) {
      entries.emplace_back(*static_cast<std::string*>(key), value);
      return true;
    });
    shape.each(map, collector);
    std::ranges::sort(entries, {}, &Entry::first);
    for (const auto& [key, value] : entries) {
      const bool is_key_written = write_string(key);
      out_ += ':';
      if (!is_key_written || !write(shape.element(), value)) {
        return fail_within(key);
      }
      out_ += ',';
    }
    return true;
  }

  bool write_pair(const JsonShape& shape, void* key, void* value) {
    out_ += '[';
    const bool is_key_written = write(shape.key(), key);
    out_ += ',';
    const bool is_written = is_key_written && write(shape.element(), value);
    out_ += ']';
    return is_written;
  }

  bool write_elements(const JsonShape& shape, void* container) {
    bool is_written = true;
    std::size_t count = 0;
    JsonVisitor visitor([&](void* key, void* value) {
      is_written = key == nullptr ? write(shape.element(), value) : write_pair(shape, key, value);
      out_ += ',';
      ++count;
      return is_written;
    });
    shape.each(container, visitor);
    return is_written || fail_within(std::to_string(count - 1));
  }

  JsonOutput out_;
  int depth_ = 0;
  std::string path_;
  std::string problem_;
};

}  // namespace

void write_shaped_json(const JsonShape& shape, const void* value, std::string& out) {
  const std::size_t size = out.size();
  ShapedJsonWriter writer(out);
  if (!writer.write(shape, const_cast<void*>(value))) {
    out.resize(size);
    throw_serde_error(writer.error());
  }
  writer.finish();
}

}  // namespace weir::internal
