#include "state/serde/json_scan.h"

#include "state/serde/json_labels.h"
#include "state/serde/json_visitor.h"

#include <weir/runtime/json_text.h>

#include <algorithm>
#include <array>
#include <bit>
#include <charconv>
#include <cmath>
#include <cstring>
#include <optional>
#include <utility>

namespace weir::internal {
namespace {

// Appends the digits that start the eight bytes of `word` to `number`, and returns their count. A
// loop over the digits would mispredict its end. Requires: little endian.
[[gnu::always_inline]] inline int take_digits(std::uint64_t word, std::uint64_t& number) {
  constexpr std::uint64_t kEachByte = 0x0101'0101'0101'0101;
  static constexpr std::array<std::uint64_t, 9> kPowers{
      1, 10, 100, 1'000, 10'000, 100'000, 1'000'000, 10'000'000, 100'000'000};
  std::uint64_t digits = word ^ (kEachByte * '0');
  const std::uint64_t above_nine = (digits | (digits + (kEachByte * 0x76))) & (kEachByte * 0x80);
  const auto count = static_cast<unsigned>(std::countr_zero(above_nine)) / 8;
  if (count == 0) {
    return 0;
  }
  digits <<= 64 - (8 * count);
  digits = ((digits * 10) + (digits >> 8U)) & 0x00ff'00ff'00ff'00ffU;
  digits = ((digits * 100) + (digits >> 16U)) & 0x0000'ffff'0000'ffffU;
  digits = ((digits * 10'000) + (digits >> 32U)) & 0xffff'ffffU;
  number = (number * kPowers[count]) + digits;
  return static_cast<int>(count);
}

// Compares the first and the last bytes, which cover most names without a call of memcmp().
template <class Word>
bool has_same_ends(std::string_view a, std::string_view b) {
  const std::size_t last = a.size() - sizeof(Word);
  return word_at<Word>(a.data()) == word_at<Word>(b.data()) &&
         word_at<Word>(a.data() + last) == word_at<Word>(b.data() + last);
}

bool is_same_name(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) {
    return false;
  }
  if (a.size() < 2 || a.size() > 16) {
    return a == b;
  }
  if (a.size() < 4) {
    return has_same_ends<std::uint16_t>(a, b);
  }
  return a.size() < 8 ? has_same_ends<std::uint32_t>(a, b) : has_same_ends<std::uint64_t>(a, b);
}

// Each function takes the position of a value and returns the one after it, or null to give up.
class JsonScanner {
 public:
  using Kind = JsonShape::Kind;

  JsonScanner(const char* begin, const char* end) : begin_(begin), end_(end) {}

  [[gnu::always_inline]] const char* read(const char* at, const JsonShape& shape, void* value) {
    if (shape.kind == Kind::kInteger) {
      return read_integer(at, shape, value);
    }
    return shape.kind == Kind::kString ? read_string(at, value) : read_other(at, shape, value);
  }

  [[gnu::always_inline]] const char* skip_space(const char* at) const {
    while (at != end_ && *at <= ' ' && (*at == ' ' || *at == '\n' || *at == '\r' || *at == '\t')) {
      ++at;
    }
    return at;
  }

 private:
  static constexpr int kDepthMax = 32;
  static constexpr std::size_t kMembersMax = 64;
  static constexpr std::ptrdiff_t kDigitsMax = 18;  // so many fit an int64_t

  bool is_at(const char* at, char expected) const { return at != end_ && *at == expected; }
  bool is_digit_at(const char* at) const { return at != end_ && *at >= '0' && *at <= '9'; }
  const char* skip_word(const char* at, std::string_view word) const {
    return std::string_view(at, end_).starts_with(word) ? at + word.size() : nullptr;
  }

  [[gnu::always_inline]] const char* scan_string(const char* at, std::string_view& text) const {
    if (!is_at(at, '"')) {
      return nullptr;
    }
    const char* last = find_json_special(begin_, at + 1, end_);
    if (!is_at(last, '"')) [[unlikely]] {
      last = end_of_utf8(last);
      if (last == nullptr) {
        return nullptr;
      }
    }
    text = {at + 1, last};
    return last + 1;
  }
  [[gnu::always_inline]] const char* read_string(const char* at, void* value) const {
    std::string_view text;
    at = scan_string(at, text);
    if (at != nullptr) {
      static_cast<std::string*>(value)->clear();  // assign() would check for an overlap
      static_cast<std::string*>(value)->append(text);
    }
    return at;
  }
  [[gnu::noinline]] const char* end_of_utf8(const char* first) const {
    const char* last = first;
    while (last != end_ && static_cast<signed char>(*last) < 0) {
      last = find_json_special(begin_, last + 1, end_);
    }
    return is_at(last, '"') && is_utf8({first, last}) ? last : nullptr;
  }

  // Has zeros for the bytes after the end. Requires: little endian, and a document of eight bytes.
  [[gnu::always_inline]] std::uint64_t padded_word_at(const char* at) const {
    if (end_ - at >= 8) [[likely]] {
      return word_at<std::uint64_t>(at);
    }
    return word_at<std::uint64_t>(end_ - 8) >> 8U >> (8 * (7 - (end_ - at)));
  }

  // A fraction or exponent that follows is not a valid separator, so the caller gives up.
  [[gnu::always_inline]] const char* scan_integer(const char* at, std::int64_t& number) const {
    const bool is_negative = is_at(at, '-');
    const char* const first = at + (is_negative ? 1 : 0);
    std::uint64_t magnitude = 0;
    at = first;
    bool may_continue = true;
    if (std::endian::native == std::endian::little && end_ - begin_ >= 8) [[likely]] {
      at += take_digits(padded_word_at(first), magnitude);
      if (at == first + 8) {
        at += take_digits(padded_word_at(first + 8), magnitude);
      }
      may_continue = at == first + 16;
    }
    for (; may_continue && is_digit_at(at); ++at) {
      magnitude = (10 * magnitude) + static_cast<std::uint64_t>(*at - '0');
    }
    if (at == first || at - first > kDigitsMax || (*first == '0' && at - first > 1)) {
      return nullptr;
    }
    number = static_cast<std::int64_t>(is_negative ? 0 - magnitude : magnitude);
    return at;
  }
  [[gnu::always_inline]] const char* skip_number(const char* at) const {
    std::int64_t whole = 0;
    at = scan_integer(at, whole);
    if (at == nullptr || !is_at(at, '.')) {
      return at;
    }
    const char* const fraction = ++at;
    while (is_digit_at(at)) {
      ++at;
    }
    return at == fraction || at - fraction > 2 * kDigitsMax ? nullptr : at;
  }

  [[gnu::always_inline]] const char* read_integer(const char* at, const JsonShape& shape,
                                                  void* value) const {
    std::int64_t number = 0;
    at = scan_integer(at, number);
    return at != nullptr && store_json_integer(number, shape, value) ? at : nullptr;
  }

  [[gnu::noinline]] const char* read_float(const char* at, const JsonShape& shape,
                                           void* value) const {
    const char* const last = skip_number(at);
    double number = 0;
    // "-0" is an integer, which has no sign.
    if (last == nullptr || std::from_chars(at, last, number).ec != std::errc() ||
        (number == 0 && *at == '-')) {
      return nullptr;
    }
    shape.store(value, std::bit_cast<std::uint64_t>(number));
    return last;
  }

  [[gnu::noinline]] const char* read_enum(const char* at, const JsonShape& shape,
                                          void* value) const {
    std::string_view name;
    at = scan_string(at, name);
    const auto found = std::ranges::find(shape.enumerators, name, &JsonEnumerator::name);
    if (at == nullptr || found == shape.enumerators.end()) {
      return nullptr;
    }
    shape.store(value, found->bits);
    return at;
  }

  const char* read_time(const char* at, const JsonShape& shape, void* value) {
    if (!is_at(at, '"')) {
      return is_json_time_text(shape) ? nullptr : read_integer(at, shape, value);
    }
    std::string_view text;
    at = scan_string(at, text);
    const std::optional<Iso8601Time> time = at == nullptr ? std::nullopt : parse_iso_8601(text);
    return time && store_json_time(*time, shape, value) ? at : nullptr;
  }

  [[gnu::noinline]] const char* read_other(const char* at, const JsonShape& shape, void* value) {
    switch (shape.kind) {
      case Kind::kObject:
        return read_members(at, shape, value);
      case Kind::kOptional:
        if (is_at(at, 'n')) {
          shape.clear(value);
          return skip_word(at, "null");
        }
        return read(at, shape.element(), shape.engage(value));
      case Kind::kTime:
        return read_time(at, shape, value);
      case Kind::kBool:
        *static_cast<bool*>(value) = is_at(at, 't');
        return skip_word(at, is_at(at, 't') ? "true" : "false");
      case Kind::kFloat:
        return read_float(at, shape, value);
      case Kind::kEnum:
        return read_enum(at, shape, value);
      case Kind::kSequence:
        return read_elements(at, shape, value);
      default:
        return nullptr;
    }
  }

  // Calls `item` for each member of an object or element of an array.
  template <char Open, char Close, class Item>
  [[gnu::always_inline]] const char* scan_items(const char* at, Item item) {
    if (!is_at(at, Open) || depth_ == kDepthMax) {
      return nullptr;
    }
    at = skip_space(at + 1);
    if (is_at(at, Close)) {
      return at + 1;
    }
    ++depth_;
    while ((at = item(at)) != nullptr) {
      at = skip_space(at);
      if (!is_at(at, ',')) {
        --depth_;
        return is_at(at, Close) ? at + 1 : nullptr;
      }
      at = skip_space(at + 1);
    }
    return nullptr;
  }

  // Returns the position after the colon.
  [[gnu::always_inline]] const char* scan_name(const char* at, std::string_view& name) const {
    at = scan_string(at, name);
    if (at == nullptr) {
      return nullptr;
    }
    at = skip_space(at);
    return is_at(at, ':') ? at + 1 : nullptr;
  }

  [[gnu::always_inline]] const char* read_target(const char* at, const JsonTarget& target,
                                                 void* object) {
    if (target.kind == JsonTarget::Kind::kInt64) {
      std::int64_t number = 0;
      at = scan_integer(at, number);
      std::memcpy(target.in(object), &number, sizeof(number));
      return at;
    }
    if (target.kind == JsonTarget::Kind::kString) {
      return read_string(at, target.in(object));
    }
    return target.kind == JsonTarget::Kind::kNone ? skip(at)
                                                  : read_member(at, *target.member, object);
  }
  [[gnu::noinline]] const char* read_member(const char* at, const JsonMember& member,
                                            void* object) {
    return read(at, member.shape(), member.locate(object));
  }

  // Follows the labels of earlier documents as far as they match.
  [[gnu::flatten, gnu::noinline]] const char* read_members(const char* at, const JsonShape& shape,
                                                           void* object) {
    if (shape.members.size() >= kMembersMax || !is_at(at, '{') || depth_ == kDepthMax) {
      return nullptr;
    }
    ++depth_;
    ++at;
    JsonReadLabel* last = nullptr;
    for (JsonReadLabel* label = JsonReadLabel::find(shape.labels->read, at, end_); label != nullptr;
         label = JsonReadLabel::find(label->next(), at, end_)) {
      at = read_target(skip_space(at + label->size()), label->target(), object);
      if (at == nullptr) {
        return nullptr;
      }
      last = label;
    }
    const bool is_complete = is_at(at, '}') && JsonReadLabel::missing_after(last, shape) == 0;
    at = is_complete ? at + 1 : read_other_members(at, last, shape, object);
    --depth_;
    return at;
  }

  // Reads the members after `last` by their names, and learns the label of the first.
  [[gnu::noinline]] const char* read_other_members(const char* const first, JsonReadLabel* last,
                                                   const JsonShape& shape, void* object) {
    std::uint64_t missing = JsonReadLabel::missing_after(last, shape);
    const char* at = skip_space(first);
    for (bool is_first = true; !is_at(at, '}'); is_first = false) {
      if (!is_first || last != nullptr) {
        if (!is_at(at, ',')) {
          return nullptr;
        }
        at = skip_space(at + 1);
      }
      std::string_view name;
      at = scan_name(at, name);
      if (at == nullptr) {
        return nullptr;
      }
      const JsonMember* const member = find_member(shape, name);
      if (is_first) {
        JsonReadLabel::learn(shape, last, {first, at}, member, object);
      }
      at = skip_space(at);
      at = member == nullptr ? skip(at) : read_member(at, *member, object);
      if (at == nullptr) {
        return nullptr;
      }
      missing &=
          member == nullptr ? missing : ~(std::uint64_t{1} << (member - shape.members.data()));
      at = skip_space(at);
    }
    return clear_missing(missing, shape, object) ? at + 1 : nullptr;
  }

  static const JsonMember* find_member(const JsonShape& shape, std::string_view name) {
    for (const JsonMember& member : shape.members) {
      if (is_same_name(member.name, name)) {
        return &member;
      }
    }
    return nullptr;
  }

  // False unless all of these members are optional.
  static bool clear_missing(std::uint64_t missing, const JsonShape& shape, void* object) {
    for (; missing != 0; missing &= missing - 1) {
      const JsonMember& member = shape.members[static_cast<std::size_t>(std::countr_zero(missing))];
      if (member.shape().kind != Kind::kOptional) {
        return false;
      }
      member.shape().clear(member.locate(object));
    }
    return true;
  }

  [[gnu::noinline]] const char* read_elements(const char* first, const JsonShape& shape,
                                              void* container) {
    shape.clear(container);
    return scan_items<'[', ']'>(first, [&](const char* at) {
      JsonVisitor element([&](void* /*key*/, void* value) {
        at = read(at, shape.element(), value);
        return at != nullptr;
      });
      shape.add(container, element);
      return at;
    });
  }

  [[gnu::always_inline]] const char* skip(const char* at) {
    if (is_at(at, '"')) {
      at = find_json_special(begin_, at + 1, end_);
      return is_at(at, '"') ? at + 1 : skip_special_text(at);
    }
    return is_digit_at(at) ? skip_number(at) : skip_other(at);
  }
  // Skips the rest of a string, from its first special byte.
  [[gnu::noinline]] const char* skip_special_text(const char* const first) const {
    const char* at = first;
    while (at != end_ && *at != '"') {
      at = static_cast<signed char>(*at) < 0 ? at + 1 : skip_escape(at);
      if (at == nullptr) {
        return nullptr;
      }
      at = find_json_special(begin_, at, end_);
    }
    return at != end_ && is_utf8({first, at}) ? at + 1 : nullptr;
  }
  // Gives up at a surrogate, which is valid only in a pair.
  const char* skip_escape(const char* at) const {
    if (*at != '\\' || end_ - at < 2) {
      return nullptr;
    }
    if (at[1] != 'u') {
      return std::string_view("\"\\/bfnrt").find(at[1]) != std::string_view::npos ? at + 2
                                                                                  : nullptr;
    }
    unsigned code = 0;
    const bool is_hex = end_ - at >= 6 && std::from_chars(at + 2, at + 6, code, 16).ptr == at + 6;
    return is_hex && (code < 0xd800 || code > 0xdfff) ? at + 6 : nullptr;
  }
  [[gnu::noinline]] const char* skip_other(const char* first) {
    switch (first == end_ ? '\0' : *first) {
      case '{':
        return scan_items<'{', '}'>(first, [&](const char* at) {
          std::string_view name;
          at = scan_name(at, name);
          return at == nullptr ? nullptr : skip(skip_space(at));
        });
      case '[':
        return scan_items<'[', ']'>(first, [&](const char* at) { return skip(at); });
      case 't':
        return skip_word(first, "true");
      case 'f':
        return skip_word(first, "false");
      case 'n':
        return skip_word(first, "null");
      default:
        return skip_number(first);
    }
  }

  const char* const begin_;
  const char* const end_;
  int depth_ = 0;
};

}  // namespace

bool store_json_time(const Iso8601Time& time, const JsonShape& shape, void* value) {
  __extension__ using Wide = __int128;
  constexpr Wide kNanosPerSecond = 1'000'000'000;
  const Wide nanos = (time.seconds.count() * kNanosPerSecond) + time.fraction.count();
  const Wide divisor = shape.tick_numerator * kNanosPerSecond;
  Wide scaled = 0;
  if (__builtin_mul_overflow(nanos, Wide{shape.tick_denominator}, &scaled)) {
    return false;
  }
  const Wide ticks = (scaled / divisor) - (scaled % divisor < 0 ? 1 : 0);
  return ticks >= INT64_MIN && ticks <= INT64_MAX &&
         store_json_integer(static_cast<std::int64_t>(ticks), shape, value);
}

bool scan_shaped_json(ByteView bytes, const JsonShape& shape, void* value) {
  if (bytes.empty()) {
    return false;
  }
  const char* const end = bytes.data() + bytes.size();
  JsonScanner scanner(bytes.data(), end);
  const char* const last = scanner.read(scanner.skip_space(bytes.data()), shape, value);
  return last != nullptr && scanner.skip_space(last) == end;
}

}  // namespace weir::internal
