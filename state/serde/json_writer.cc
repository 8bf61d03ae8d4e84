#include "state/serde/json_digits.h"
#include "state/serde/json_labels.h"
#include "state/serde/json_scan.h"
#include "state/serde/json_visitor.h"
#include "state/serde/scaled_number.h"

#include <weir/runtime/json_text.h>
#include <weir/state/buffered_output.h>
#include <weir/state/json_document.h>
#include <weir/state/json_shape.h>
#include <weir/state/serde.h>

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <cmath>
#include <cstring>
#include <vector>

namespace weir::internal {
namespace {

// Copies a string that needs neither escapes nor a check of its UTF-8; returns false for others.
// It overwrites up to 16 bytes more than it copies.
[[gnu::always_inline]] inline bool copy_plain_text(const std::string& text, char* to) {
  const char* const from = text.data();
  const std::size_t size = text.size();
#if defined(__SSE2__) && defined(__GLIBCXX__)
  constexpr std::size_t kBlock = 16;
  if (size < kBlock && text.capacity() >= kBlock - 1) {
    std::memcpy(to, from, kBlock);  // the buffer has a byte more than its capacity
    return (json_special_bits(from) & ((1U << size) - 1)) == 0;
  }
  if (size >= kBlock) {
    const std::size_t last = size - kBlock;
    unsigned special = json_special_bits(from + last);
    for (std::size_t at = 0; at < last; at += kBlock) {
      special |= json_special_bits(from + at);
      std::memcpy(to + at, from + at, kBlock);
    }
    std::memcpy(to + last, from + last, kBlock);
    return special == 0;
  }
#endif
  std::memcpy(to, from, size);
  return find_json_special(from, from, from + size) == from + size;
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
      case Kind::kDecimal:
      case Kind::kEpoch:
        write_scaled(shape, word_at<std::int64_t>(static_cast<char*>(value)));
        return true;
      case Kind::kEnum:
        return write_enum(shape, shape.load(value));
      case Kind::kOptional:
        return write_optional(shape, value);
      case Kind::kConverted:
        return write_converted(shape, value);
      case Kind::kObject:
        return write_object(shape, value);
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
  static constexpr std::size_t kSpareBytes = 18;  // the quotes, and what a copy overwrites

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

  // Returns the end of the quoted text, or null if it is not plain or does not fit the buffer.
  [[gnu::always_inline]] char* put_plain_string(const std::string& text, char* at) const {
    if (static_cast<std::size_t>(out_.end_of_room() - at) < text.size() + kSpareBytes ||
        !copy_plain_text(text, at + 1)) [[unlikely]] {
      return nullptr;
    }
    char* const last = at + 1 + text.size();
    *at = '"';
    *last = '"';
    return last + 1;
  }

  bool write_string(const std::string& text) {
    char* const end = put_plain_string(text, out_.room(kSpareBytes));
    if (end == nullptr) {
      return write_any_string(text);
    }
    out_.advance(end);
    return true;
  }

  [[gnu::noinline]] bool write_any_string(std::string_view text) {
    out_ += '"';
    bool is_ascii = true;
    const char* const end = text.data() + text.size();
    const char* written = text.data();
    for (const char* at = find_json_special(text.data(), written, end); at != end;
         at = find_json_special(text.data(), at + 1, end)) {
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
    char* const text = out_.room(kJsonNumberBytesMax);
    out_.advance(shape.is_signed ? put_signed(static_cast<std::int64_t>(bits), text)
                                 : put_unsigned(bits, text));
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

  // A decimal has all its places, and an epoch only those that it needs.
  [[gnu::noinline]] void write_scaled(const JsonShape& shape, std::int64_t unscaled) {
    int scale = shape.scale;
    for (; shape.kind == Kind::kEpoch && scale > 0 && unscaled % 10 == 0; --scale) {
      unscaled /= 10;
    }
    out_.advance(put_scaled(unscaled, scale, out_.room(kJsonNumberBytesMax)));
  }

  bool write_float(double number) {
    if (!std::isfinite(number)) {
      const char* const infinity = number > 0 ? "Infinity" : "-Infinity";
      return write_any_string(std::isnan(number) ? "NaN" : infinity);
    }
    out_.advance(put_double(number, out_.room(kJsonNumberBytesMax)));
    return true;
  }

  [[gnu::noinline]] bool write_enum(const JsonShape& shape, std::uint64_t bits) {
    const auto found = std::ranges::find(shape.enumerators, bits, &JsonEnumerator::bits);
    if (found == shape.enumerators.end()) {
      return fail(fmt::format("is {}, which BOOST_DESCRIBE_ENUM does not list",
                              static_cast<std::int64_t>(bits)));
    }
    return write_any_string(found->name);
  }

  bool write_optional(const JsonShape& shape, void* optional) {
    void* const value = shape.peek(optional);
    if (value != nullptr) {
      return write(shape.element(), value);
    }
    out_ += "null";
    return true;
  }

  [[gnu::noinline]] bool write_converted(const JsonShape& shape, void* value) {
    try {
      write_json_document(shape.to_document(value), out_.flush(), depth_);
      return true;
    } catch (const std::exception& cause) {
      return fail(fmt::format("is not valid ({})", cause.what()));
    }
  }

  // Each element is followed by a comma. The closing bracket replaces the last one.
  [[gnu::noinline]] bool write_nested(const JsonShape& shape, void* value) {
    if (depth_ == kJsonDepthMax) {
      return fail("is nested too deeply");
    }
    const bool is_object = shape.kind == Kind::kMap && shape.key().kind == Kind::kString;
    out_ += is_object ? '{' : '[';
    ++depth_;
    bool is_written = false;
    if (shape.kind == Kind::kTuple) {
      is_written = write_tuple(shape, value);
    } else {
      is_written = is_object ? write_entries(shape, value) : write_elements(shape, value);
    }
    --depth_;
    if (!is_written) {
      return false;
    }
    out_.remove_trailing(',');
    out_ += is_object ? '}' : ']';
    return true;
  }

  // The position stays in a register, except around the members that need a call.
  [[gnu::noinline]] bool write_object(const JsonShape& shape, void* object) {
    constexpr std::size_t kRoom = JsonWrittenLabel::kBytesMax + kJsonNumberBytesMax;
    if (depth_ == kJsonDepthMax) {
      return fail("is nested too deeply");
    }
    if (shape.members.empty()) {
      out_ += '{';
    }
    char* at = out_.room(kRoom);
    for (const JsonWrittenLabel& label :
         std::span(written_labels_of(shape, object), shape.members.size())) {
      std::memcpy(at, label.text.data(), label.text.size());
      at += label.size;
      char* end = nullptr;
      if (label.target.kind == JsonTarget::Kind::kInt64) {
        end = put_signed(word_at<std::int64_t>(static_cast<char*>(label.target.in(object))), at);
      } else if (label.target.kind == JsonTarget::Kind::kString) {
        end = put_plain_string(*static_cast<std::string*>(label.target.in(object)), at);
      }
      if (end != nullptr && static_cast<std::size_t>(out_.end_of_room() - end) >= kRoom) {
        at = end;
        continue;
      }
      out_.advance(at);
      if (!write_member(shape, label, object)) {
        return false;
      }
      at = out_.room(kRoom);
    }
    *at = '}';
    out_.advance(at + 1);
    return true;
  }

  [[gnu::noinline]] bool write_member(const JsonShape& shape, const JsonWrittenLabel& label,
                                      void* object) {
    const JsonMember& member = *label.target.member;
    if (label.size == 0) {
      out_ += &member == shape.members.data() ? '{' : ',';
      write_any_string(member.name);
      out_ += ':';
    }
    ++depth_;
    const bool is_written = write(member.shape(), member.locate(object));
    --depth_;
    return is_written || fail_within(member.name);
  }

  bool write_tuple(const JsonShape& shape, void* tuple) {
    for (const JsonMember& element : shape.members) {
      if (!write(element.shape(), element.locate(tuple))) {
        return fail_within(std::to_string(&element - shape.members.data()));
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
      const bool is_key_written = write_any_string(key);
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

  BufferedOutput out_;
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
