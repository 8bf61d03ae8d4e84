#include "state/serde/json_scan.h"

#include "state/serde/json_labels.h"
#include "state/serde/json_visitor.h"
#include "state/serde/scaled_number.h"

#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>
#include <weir/state/decimal.h>
#include <weir/state/internal/packed_row.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <bit>
#include <cfloat>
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

void append_code_point(unsigned code, std::string& text) {
  if (code < 0x80) {
    text += static_cast<char>(code);
    return;
  }
  const unsigned followers = 1U + (code >= 0x800 ? 1U : 0U) + (code >= 0x10000 ? 1U : 0U);
  text += static_cast<char>((0xff80U >> followers) | (code >> (6 * followers)));
  for (unsigned i = followers; i-- > 0;) {
    text += static_cast<char>(0x80U | ((code >> (6 * i)) & 0x3fU));
  }
}

// As store_json_time(), for any unit.
[[gnu::noinline]] bool store_scaled_time(const Iso8601Time& time, const JsonShape& shape,
                                         void* value) {
  __extension__ using Wide = __int128;
  constexpr Wide kNanosPerSecond = 1'000'000'000;
  const Wide nanos = (time.seconds.count() * kNanosPerSecond) + time.fraction.count();
  const Wide divisor = shape.tick_numerator * kNanosPerSecond;
  // For arm64, clang turns __builtin_mul_overflow of this type into a call that libgcc lacks.
  if ((nanos < 0 ? -nanos : nanos) > (Wide{1} << 126U) / shape.tick_denominator) {
    return false;
  }
  const Wide scaled = nanos * shape.tick_denominator;
  const Wide ticks = (scaled / divisor) - (scaled % divisor < 0 ? 1 : 0);
  return ticks >= INT64_MIN && ticks <= INT64_MAX &&
         store_json_integer(static_cast<std::int64_t>(ticks), shape, value);
}

bool is_plain_count(std::int64_t count, const JsonShape& shape) {
  constexpr double kYear1981 = 347'155'200;
  constexpr double kYear2199 = 7'226'582'400;
  const double time = static_cast<double>(count) * static_cast<double>(shape.tick_numerator);
  const auto per_second = static_cast<double>(shape.tick_denominator);
  return time >= kYear1981 * per_second && time < kYear2199 * per_second;
}

// It has seconds and an offset, and neither a leap second nor a comma.
bool is_plain_time(std::string_view text) {
  return text.size() >= 20 && text[16] == ':' && text[17] != '6' && text[19] != ',' &&
         (text.back() == 'Z' || text[text.size() - 6] == '+' || text[text.size() - 6] == '-');
}

// Each function takes the position of a value and returns the one after it, or null to give up.
class JsonScanner {
 public:
  using Kind = JsonShape::Kind;

  enum class Forms { kAll, kPlain };  // see read_plain_json()

  JsonScanner(ByteView bytes, Forms forms)
      : begin_(bytes.data()), end_(begin_ + bytes.size()), is_plain_(forms == Forms::kPlain) {}

  [[gnu::always_inline]] bool read_document(const JsonShape& shape, void* value) {
    const char* const last = begin_ == end_ ? nullptr : read(skip_space(begin_), shape, value);
    return last != nullptr && skip_space(last) == end_;
  }
  [[gnu::always_inline]] bool read_row(const JsonShape& shape, void* row, WantedMember& wanted) {
    wanted.json = {};
    if (wanted.name.empty() || shape.kind != Kind::kObject) {
      return read_document(shape, row);
    }
    const char* const last = read_members(skip_space(begin_), shape, row, &wanted);
    return last != nullptr && skip_space(last) == end_;
  }

  [[gnu::always_inline]] const char* read(const char* at, const JsonShape& shape, void* value) {
    if (shape.kind == Kind::kInteger) {
      return read_integer(at, shape, value);
    }
    if (shape.kind == Kind::kFloat) {
      return read_float(at, shape, value);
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
  static constexpr std::ptrdiff_t kDigitsMax = 18;      // so many fit an int64_t
  static constexpr std::ptrdiff_t kShortBytesMax = 15;  // so many digits fit a double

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
    if (!is_at(at, '"')) {
      return nullptr;
    }
    std::string& text = *static_cast<std::string*>(value);
    const char* const last = find_json_special(begin_, ++at, end_);
    text.clear();  // assign() would check for an overlap
    text.append(at, static_cast<std::size_t>(last - at));
    return is_at(last, '"') ? last + 1 : scan_special_text(last, &text);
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

  // Appends the digits at `first` to `number`, which may overflow, and returns their end.
  [[gnu::always_inline]] const char* scan_digits(const char* const first,
                                                 std::uint64_t& number) const {
    const char* at = first;
    bool may_continue = true;
    if (std::endian::native == std::endian::little && end_ - begin_ >= 8) [[likely]] {
      at += take_digits(padded_word_at(first), number);
      if (at == first + 8) {
        at += take_digits(padded_word_at(first + 8), number);
      }
      may_continue = at == first + 16;
    }
    for (; may_continue && is_digit_at(at); ++at) {
      number = (10 * number) + static_cast<std::uint64_t>(*at - '0');
    }
    return at;
  }
  static bool is_whole_part(const char* first, const char* last) {
    return last != first && (*first != '0' || last == first + 1);
  }

  // A fraction or exponent that follows is not a valid separator, so the caller gives up.
  [[gnu::always_inline]] const char* scan_integer(const char* at, std::int64_t& number) const {
    const bool is_negative = is_at(at, '-');
    const char* const first = at + (is_negative ? 1 : 0);
    std::uint64_t magnitude = 0;
    at = scan_digits(first, magnitude);
    // One more digit cannot overflow the magnitude.
    if (!is_whole_part(first, at) ||
        (at - first > kDigitsMax && (at - first > kDigitsMax + 1 || magnitude > INT64_MAX))) {
      return nullptr;
    }
    number = static_cast<std::int64_t>(is_negative ? 0 - magnitude : magnitude);
    return at;
  }

  struct Decimal {
    std::uint64_t digits = 0;  // without the point
    std::ptrdiff_t fraction_size = 0;
    bool is_short = false;  // it has no exponent, and a double holds its digits exactly
  };
  // Gives up at a number that may be out of the range of a double.
  [[gnu::always_inline]] const char* scan_decimal(const char* at, Decimal& number) const {
    const char* const first = at + (is_at(at, '-') ? 1 : 0);
    at = scan_digits(first, number.digits);
    if (!is_whole_part(first, at)) {
      return nullptr;
    }
    if (is_at(at, '.')) {
      const char* const fraction = at + 1;
      at = scan_digits(fraction, number.digits);
      number.fraction_size = at - fraction;
      if (at == fraction) {
        return nullptr;
      }
    }
    if (at - first > 3 * kDigitsMax) {
      return nullptr;
    }
    if (is_at(at, 'e') || is_at(at, 'E')) [[unlikely]] {
      return skip_exponent(at + 1);
    }
    number.is_short = at - first <= kShortBytesMax;
    return at;
  }
  [[gnu::noinline]] const char* skip_exponent(const char* at) const {
    constexpr std::uint64_t kExponentMax = 250;
    const char* const first = at + (is_at(at, '+') || is_at(at, '-') ? 1 : 0);
    std::uint64_t exponent = 0;
    at = scan_digits(first, exponent);
    return at == first || at - first > 3 || exponent > kExponentMax ? nullptr : at;
  }
  [[gnu::always_inline]] const char* skip_number(const char* at) const {
    Decimal ignored;
    return scan_decimal(at, ignored);
  }

  [[gnu::always_inline]] const char* read_integer(const char* first, const JsonShape& shape,
                                                  void* value) const {
    std::int64_t number = 0;
    const char* const last = scan_integer(first, number);
    if (last == nullptr) [[unlikely]] {
      return read_large_integer(first, shape, value);
    }
    return store_json_integer(number, shape, value) ? last : nullptr;
  }
  [[gnu::noinline]] const char* read_large_integer(const char* first, const JsonShape& shape,
                                                   void* value) const {
    std::uint64_t number = 0;
    const auto [last, error] = std::from_chars(first, end_, number);
    if (error != std::errc() || *first == '0' || number > largest_json_integer(shape)) {
      return nullptr;
    }
    shape.store(value, number);
    return last;
  }

  [[gnu::noinline]] const char* read_float(const char* at, const JsonShape& shape,
                                           void* value) const {
    static constexpr std::array<double, kShortBytesMax> kPowers{
        1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7, 1e8, 1e9, 1e10, 1e11, 1e12, 1e13, 1e14};
    Decimal decimal;
    const char* const last = scan_decimal(at, decimal);
    if (last == nullptr) {
      return nullptr;
    }
    double number = 0;
    if (decimal.is_short && FLT_EVAL_METHOD == 0) {
      // Both operands are exact, so the quotient is rounded correctly.
      number = static_cast<double>(static_cast<std::int64_t>(decimal.digits)) /
               kPowers[static_cast<std::size_t>(decimal.fraction_size)];
      // "-0" is an integer, which has no sign.
      number = *at == '-' && (decimal.digits != 0 || decimal.fraction_size != 0) ? -number : number;
    } else if (std::from_chars(at, last, number).ec != std::errc() ||
               std::string_view(at, last) == "-0" ||
               (shape.size == sizeof(float) && std::isinf(static_cast<float>(number)))) {
      return nullptr;
    }
    shape.store(value, std::bit_cast<std::uint64_t>(number));
    return last;
  }

  [[gnu::noinline]] const char* read_scaled(const char* at, const JsonShape& shape,
                                            void* value) const {
    if (std::string_view text; is_at(at, '"')) {
      at = scan_string(at, text);
      return at != nullptr && store_json_scaled(text, shape, value) ? at : nullptr;
    }
    Decimal decimal;
    const char* const last = scan_decimal(at, decimal);
    if (last == nullptr) {
      return nullptr;
    }
    const int zeros = shape.scale - static_cast<int>(decimal.fraction_size);
    if (std::int64_t number = 0;
        decimal.is_short && zeros >= 0 &&
        !__builtin_mul_overflow(decimal.digits, power_of_ten(zeros), &number)) {
      return store_json_integer(*at == '-' ? -number : number, shape, value) ? last : nullptr;
    }
    if (is_plain_ && (zeros < 0 || std::any_of(at, last, [](char byte) { return byte > '9'; }))) {
      return nullptr;
    }
    return store_json_scaled({at, last}, shape, value) ? last : nullptr;
  }

  [[gnu::noinline]] const char* read_plain_scaled(const char* at, const JsonShape& shape,
                                                  void* value) {
    const bool is_epoch = shape.kind == Kind::kEpoch;
    if (is_at(at, '"')) {
      return is_epoch ? read_time(at, shape, value) : nullptr;
    }
    const char* const last = read_scaled(at, shape, value);
    return !is_epoch || is_plain_count(word_at<std::int64_t>(static_cast<char*>(value)), shape)
               ? last
               : nullptr;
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

  [[gnu::flatten, gnu::noinline]] const char* read_time(const char* at, const JsonShape& shape,
                                                        void* value) {
    if (!is_at(at, '"')) {
      at = is_json_time_text(shape) ? nullptr : read_integer(at, shape, value);
      return !is_plain_ || is_plain_count(static_cast<std::int64_t>(shape.load(value)), shape)
                 ? at
                 : nullptr;
    }
    std::string_view text;
    at = scan_string(at, text);
    const std::optional<Iso8601Time> time =
        at == nullptr || (is_plain_ && !is_plain_time(text)) ? std::nullopt : parse_json_time(text);
    return time && store_json_time(*time, shape, value) ? at : nullptr;
  }

  [[gnu::noinline]] const char* read_other(const char* at, const JsonShape& shape, void* value) {
    switch (shape.kind) {
      case Kind::kObject:
        return read_members(at, shape, value, nullptr);
      case Kind::kOptional:
        if (is_at(at, 'n')) {
          shape.clear(value);
          return skip_word(at, "null");
        }
        return read_placed(at, shape.element(), shape.engage(value));
      case Kind::kTime:
        return read_time(at, shape, value);
      case Kind::kDecimal:
      case Kind::kEpoch:
        return is_plain_ ? read_plain_scaled(at, shape, value) : read_scaled(at, shape, value);
      case Kind::kBool:
        *static_cast<bool*>(value) = is_at(at, 't');
        return skip_word(at, is_at(at, 't') ? "true" : "false");
      case Kind::kEnum:
        return read_enum(at, shape, value);
      case Kind::kSequence:
        return read_elements(at, shape, value);
      case Kind::kMap:
        return read_entries(at, shape, value);
      case Kind::kTuple:
        return read_tuple(at, shape.members.size(), [&](const char* item, std::size_t i) {
          return read_member(item, shape.members[i], value);
        });
      default:
        return read_converted(at, shape, value);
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
    return skip_colon(scan_string(at, name));
  }
  // `at` may be null.
  [[gnu::always_inline]] const char* skip_colon(const char* at) const {
    if (at == nullptr) {
      return nullptr;
    }
    at = skip_space(at);
    return is_at(at, ':') ? at + 1 : nullptr;
  }

  [[gnu::always_inline]] const char* read_target(const char* at, const JsonTarget& target,
                                                 void* object) {
    if (target.kind == JsonTarget::Kind::kInt64) {
      if (is_at(at, '"') || (is_plain_ && target.shape->kind == Kind::kTime)) {
        return target.shape->kind == Kind::kTime ? read_time(at, *target.shape, target.in(object))
                                                 : nullptr;
      }
      std::int64_t number = 0;
      at = scan_integer(at, number);
      std::memcpy(target.in(object), &number, sizeof(number));
      return at;
    }
    if (target.kind == JsonTarget::Kind::kPlaced) {
      return read_placed(at, *target.shape, target.in(object));
    }
    if (target.kind == JsonTarget::Kind::kString) {
      return read_string(at, target.in(object));
    }
    return target.kind == JsonTarget::Kind::kNone ? skip(at)
                                                  : read_member(at, *target.member, object);
  }
  [[gnu::noinline]] const char* read_placed(const char* at, const JsonShape& shape, void* value) {
    return read(at, shape, value);
  }
  [[gnu::noinline]] const char* read_member(const char* at, const JsonMember& member,
                                            void* object) {
    return read_placed(at, member.shape(), member.locate(object));
  }

  static void offer(WantedMember* wanted, std::string_view name, std::string_view json) {
    if (wanted != nullptr && wanted->json.empty() && is_same_name(name, wanted->name)) {
      wanted->json = json;
    }
  }

  // Follows the labels of earlier documents as far as they match. `Wanted` is a pointer or nullptr_t.
  template <class Wanted>
  [[gnu::flatten, gnu::noinline]] const char* read_members(const char* at, const JsonShape& shape,
                                                           void* object, Wanted wanted) {
    if (shape.members.size() >= kMembersMax || !is_at(at, '{') || depth_ == kDepthMax) {
      return nullptr;
    }
    ++depth_;
    ++at;
    JsonReadLabel* last = nullptr;
    for (JsonReadLabel* label = JsonReadLabel::find(shape.labels->read, at, end_); label != nullptr;
         label = JsonReadLabel::find(label->next(), at, end_)) {
      const char* const value = skip_space(at + label->size());
      at = read_target(value, label->target(), object);
      if (at == nullptr) {
        return nullptr;
      }
      offer(wanted, label->name(), {value, at});
      last = label;
    }
    const bool is_complete = is_at(at, '}') && JsonReadLabel::missing_after(last, shape) == 0;
    at = is_complete ? at + 1 : read_other_members(at, last, shape, object, wanted);
    --depth_;
    return at;
  }

  // Reads the members after `last` by their names, and learns the label of the first.
  [[gnu::noinline]] const char* read_other_members(const char* const first, JsonReadLabel* last,
                                                   const JsonShape& shape, void* object,
                                                   WantedMember* wanted) {
    std::uint64_t missing = JsonReadLabel::missing_after(last, shape);
    bool has_unknown = JsonReadLabel::has_unknown_after(last);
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
      const char* const value = skip_space(at);
      at = member == nullptr ? skip(value) : read_member(value, *member, object);
      if (at == nullptr) {
        return nullptr;
      }
      offer(wanted, name, {value, at});
      has_unknown |= member == nullptr;
      missing &=
          member == nullptr ? missing : ~(std::uint64_t{1} << (member - shape.members.data()));
      at = skip_space(at);
    }
    // An unknown name can be another spelling of a missing one.
    const bool may_be_misspelled = is_plain_ && has_unknown && missing != 0;
    return !may_be_misspelled && clear_missing(missing, shape, object) ? at + 1 : nullptr;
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
    const JsonShape& of_element = shape.element();
    return scan_items<'[', ']'>(first, [&](const char* at) {
      if (shape.engage != nullptr) {
        return read(at, of_element, shape.engage(container));
      }
      JsonVisitor element([&](void* /*key*/, void* value) {
        at = read_placed(at, of_element, value);
        return at != nullptr;
      });
      shape.add(container, element);
      return at;
    });
  }

  // Calls `element` with the position and the index of each of exactly `size` elements.
  template <class Element>
  const char* read_tuple(const char* first, std::size_t size, Element element) {
    std::size_t count = 0;
    const char* const last = scan_items<'[', ']'>(
        first, [&](const char* at) { return count < size ? element(at, count++) : nullptr; });
    return count == size ? last : nullptr;
  }

  // A map is an object if its keys are strings, and an array of pairs otherwise.
  [[gnu::noinline]] const char* read_entries(const char* first, const JsonShape& shape, void* map) {
    shape.clear(map);
    const auto add_entry = [&](const char* at) {
      JsonVisitor entry([&](void* key, void* value) {
        at = read_entry(at, shape, key, value);
        return at != nullptr;
      });
      shape.add(map, entry);
      return at;
    };
    return shape.key().kind == Kind::kString ? scan_items<'{', '}'>(first, add_entry)
                                             : scan_items<'[', ']'>(first, add_entry);
  }
  const char* read_entry(const char* at, const JsonShape& shape, void* key, void* value) {
    if (shape.key().kind != Kind::kString) {
      return read_tuple(at, 2, [&](const char* item, std::size_t i) {
        return i == 0 ? read_placed(item, shape.key(), key)
                      : read_placed(item, shape.element(), value);
      });
    }
    at = skip_colon(read_string(at, key));
    return at == nullptr ? nullptr : read_placed(skip_space(at), shape.element(), value);
  }

  [[gnu::noinline]] const char* read_converted(const char* first, const JsonShape& shape,
                                               void* value) {
    const char* const last = skip(first);
    return last != nullptr && parse_shaped_json({first, last}, shape, value).ok() ? last : nullptr;
  }

  [[gnu::always_inline]] const char* skip(const char* at) {
    if (is_at(at, '"')) {
      at = find_json_special(begin_, at + 1, end_);
      return is_at(at, '"') ? at + 1 : scan_special_text(at, nullptr);
    }
    return is_digit_at(at) ? skip_number(at) : skip_other(at);
  }
  // Scans the rest of a string, from its first special byte, and appends it unless `text` is null.
  [[gnu::noinline]] const char* scan_special_text(const char* at, std::string* text) const {
    for (;;) {
      const char* const first = at;
      while (at != end_ && static_cast<signed char>(*at) < 0) {
        at = find_json_special(begin_, at + 1, end_);
      }
      if (at == end_ || !is_utf8({first, at})) {
        return nullptr;
      }
      if (text != nullptr) {
        text->append(std::string_view(first, at));
      }
      if (*at == '"') {
        return at + 1;
      }
      unsigned code = 0;
      const char* const plain = scan_escape(at, code);
      if (plain == nullptr) {
        return nullptr;
      }
      at = find_json_special(begin_, plain, end_);
      if (text != nullptr) {
        append_code_point(code, *text);
        text->append(std::string_view(plain, at));
      }
    }
  }
  const char* scan_escape(const char* at, unsigned& code) const {
    constexpr std::string_view kLetters = "\"\\/bfnrt";
    constexpr std::string_view kBytes = "\"\\/\b\f\n\r\t";
    if (*at != '\\' || end_ - at < 2) {
      return nullptr;
    }
    if (const std::size_t letter = kLetters.find(at[1]); letter != std::string_view::npos) {
      code = static_cast<unsigned char>(kBytes[letter]);
      return at + 2;
    }
    at = scan_code_unit(at, code);
    if (at == nullptr || code < 0xd800 || code > 0xdfff) {
      return at;
    }
    // A surrogate is valid only in a pair.
    unsigned low = 0;
    at = code < 0xdc00 ? scan_code_unit(at, low) : nullptr;
    code = 0x10000 + ((code - 0xd800) << 10U) + (low - 0xdc00);
    return low >= 0xdc00 && low <= 0xdfff ? at : nullptr;
  }
  const char* scan_code_unit(const char* at, unsigned& unit) const {
    const bool is_valid = end_ - at >= 6 && at[0] == '\\' && at[1] == 'u' &&
                          std::from_chars(at + 2, at + 6, unit, 16).ptr == at + 6;
    return is_valid ? at + 6 : nullptr;
  }
  [[gnu::noinline]] const char* skip_other(const char* first) {
    switch (first == end_ ? '\0' : *first) {
      case '{':
        return scan_items<'{', '}'>(first, [&](const char* at) {
          at = is_at(at, '"') ? skip_colon(skip(at)) : nullptr;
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
  const bool is_plain_;
  int depth_ = 0;
};

[[gnu::noinline]] void warn_unless_offset(std::string_view time, std::string_view time_of_day) {
  static std::atomic<bool> has_warned{false};
  const auto is_sign = [](char c) { return c == '+' || c == '-'; };
  if (!has_warned.load(std::memory_order_relaxed) &&
      std::none_of(time_of_day.rbegin(), time_of_day.rend(), is_sign) &&
      !has_warned.exchange(true)) {
    WEIR_WARN(
        "a JSON time has no offset, so UTC is assumed, as for later ones; write the offset, or "
        "read "
        "the member as a string and give its zone to parse_time() time=\"{}\"",
        time.substr(0, 40));
  }
}

}  // namespace

bool store_json_time(const Iso8601Time& time, const JsonShape& shape, void* value) {
  constexpr std::int64_t kNanosPerSecond = 1'000'000'000;
  const std::int64_t per_second = shape.tick_denominator;
  std::int64_t ticks = 0;
  if (shape.tick_numerator != 1 || per_second > kNanosPerSecond ||
      __builtin_mul_overflow(time.seconds.count(), per_second, &ticks) ||
      __builtin_add_overflow(ticks, time.fraction.count() * per_second / kNanosPerSecond, &ticks)) {
    return store_scaled_time(time, shape, value);
  }
  return store_json_integer(ticks, shape, value);
}

std::optional<Iso8601Time> parse_json_time(std::string_view text) {
  constexpr std::size_t kDateBytes = 10;
  const std::optional<Iso8601Time> time = parse_iso_8601(text);
  if (time && text.back() != 'Z' && text.size() > kDateBytes) {
    warn_unless_offset(text, text.substr(kDateBytes));
  }
  return time;
}

bool store_json_scaled(std::string_view text, const JsonShape& shape, void* value) {
  using Fit = ScaledNumber::Fit;
  const ScaledNumber number = parse_scaled(text, shape.scale);
  const bool is_epoch = shape.kind == JsonShape::Kind::kEpoch;
  if (is_epoch && number.fit == Fit::kNoNumber) {
    const std::optional<Iso8601Time> time = parse_json_time(text);
    return time && store_json_time(*time, shape, value);
  }
  return (number.fit == Fit::kExact || (is_epoch && number.fit == Fit::kRoundedDown)) &&
         store_json_integer(number.unscaled, shape, value);
}

bool scan_shaped_json(ByteView bytes, const JsonShape& shape, void* value) {
  return JsonScanner(bytes, JsonScanner::Forms::kAll).read_document(shape, value);
}

Status read_json_row(ByteView bytes, const JsonShape& shape, void* row, WantedMember& wanted) {
  if (JsonScanner(bytes, JsonScanner::Forms::kAll).read_row(shape, row, wanted)) {
    return {};
  }
  wanted.json = {};
  return parse_shaped_json(bytes, shape, row);
}

bool read_plain_json(ByteView bytes, const JsonShape& shape, void* row, WantedMember& wanted) {
  return JsonScanner(bytes, JsonScanner::Forms::kPlain).read_row(shape, row, wanted);
}

}  // namespace weir::internal
