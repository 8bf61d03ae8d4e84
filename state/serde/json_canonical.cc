#include "state/serde/json_canonical.h"

#include "state/serde/json_digits.h"
#include "state/serde/json_scan.h"

#include <weir/runtime/json_text.h>

#include <array>
#include <charconv>
#include <optional>
#include <string_view>

namespace weir::internal {
namespace {

// Each function skips a value, and returns false unless that is canonical.
// NOLINTBEGIN(misc-no-recursion): the depth is limited
class CanonicalJsonChecker {
 public:
  explicit CanonicalJsonChecker(ByteView bytes)
      : begin_(bytes.data()), end_(begin_ + bytes.size()), at_(begin_) {}

  bool document() { return value(0) && at_ == end_; }

 private:
  static constexpr int kDepthMax = 32;
  static constexpr std::ptrdiff_t kIntegerDigitsMax = 18;  // so many fit an int64_t

  bool take(char expected) {
    const bool is_there = at_ != end_ && *at_ == expected;
    at_ += is_there ? 1 : 0;
    return is_there;
  }
  bool word(std::string_view expected) {
    const bool is_there = std::string_view(at_, end_).starts_with(expected);
    at_ += is_there ? expected.size() : 0;
    return is_there;
  }

  bool value(int depth) {
    if (at_ == end_ || depth == kDepthMax) {
      return false;
    }
    switch (*at_) {
      case '{':
        return object(depth);
      case '[':
        return array(depth);
      case '"':
        return text("\"\\bfnrt");
      case 't':
        return word("true");
      case 'f':
        return word("false");
      case 'n':
        return word("null");
      default:
        return number();
    }
  }

  // The names are sorted, and so unique.
  bool object(int depth) {
    ++at_;
    if (take('}')) {
      return true;
    }
    std::optional<std::string_view> previous;
    do {
      const char* const quote = at_;
      if (!text({})) {
        return false;
      }
      const std::string_view name(quote + 1, at_ - 1);
      if ((previous.has_value() && name <= *previous) || !take(':') || !value(depth + 1)) {
        return false;
      }
      previous = name;
    } while (take(','));
    return take('}');
  }

  bool array(int depth) {
    ++at_;
    if (take(']')) {
      return true;
    }
    do {
      if (!value(depth + 1)) {
        return false;
      }
    } while (take(','));
    return take(']');
  }

  // `escapes` are the letters that may follow a backslash.
  bool text(std::string_view escapes) {
    if (!take('"')) {
      return false;
    }
    const char* const first = at_;
    bool is_ascii = true;
    while ((at_ = find_json_special(begin_, at_, end_)) != end_ && *at_ != '"') {
      if (static_cast<signed char>(*at_) < 0) {
        is_ascii = false;
      } else if (!take('\\') || at_ == end_ || escapes.find(*at_) == std::string_view::npos) {
        return false;
      }
      ++at_;
    }
    return (is_ascii || is_utf8({first, at_})) && take('"');
  }

  bool number() {
    const char* const first = at_;
    const bool is_negative = take('-');
    const char* const digits = at_;
    while (at_ != end_ && *at_ >= '0' && *at_ <= '9') {
      ++at_;
    }
    if (at_ == digits) {
      return false;
    }
    if (at_ != end_ && (*at_ == '.' || *at_ == 'e')) {
      return prints_again<double>(first, put_double);
    }
    if (at_ - digits > kIntegerDigitsMax) {
      return prints_again<std::int64_t>(first,
                                        [](std::int64_t n, char* to) { return put_signed(n, to); });
    }
    return *digits != '0' || (at_ - digits == 1 && !is_negative);
  }

  template <class Number, class Put>
  [[gnu::noinline]] bool prints_again(const char* first, Put put) {
    Number parsed = 0;
    const auto [last, error] = std::from_chars(first, end_, parsed);
    at_ = last;
    std::array<char, kJsonNumberBytesMax> printed{};
    return error == std::errc() &&
           std::string_view(first, last) ==
               std::string_view(printed.data(), put(parsed, printed.data()));
  }

  const char* const begin_;
  const char* const end_;
  const char* at_;
};
// NOLINTEND(misc-no-recursion)

}  // namespace

bool is_canonical_json(ByteView bytes) {
  return CanonicalJsonChecker(bytes).document();
}

}  // namespace weir::internal
