#include "state/schemas/json_schema_pattern_syntax.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>
#include <vector>

namespace weir::state {
namespace {

constexpr std::string_view kEveryCodePoint = R"(\x{0}-\x{10ffff})";
constexpr std::string_view kDecimalDigits = "0123456789";
constexpr std::string_view kBackreferenceRemedy =
    "refer only to an earlier group that is not repeated";

// The contents of a class for each class escape. PCRE2 has other white space.
constexpr std::pair<char, std::string_view> kEcmaClassEscapes[] = {
    {'d', "0-9"},
    {'D', R"(\x{0}-\x{2f}\x{3a}-\x{10ffff})"},
    {'w', "0-9A-Z_a-z"},
    {'W', R"(\x{0}-\x{2f}\x{3a}-\x{40}\x{5b}-\x{5e}\x{60}\x{7b}-\x{10ffff})"},
    {'s', R"(\x{9}-\x{d}\x{20}\x{a0}\x{1680}\x{2000}-\x{200a}\x{2028}\x{2029}\x{202f}\x{205f})"
          R"(\x{3000}\x{feff})"},
    {'S', R"(\x{0}-\x{8}\x{e}-\x{1f}\x{21}-\x{9f}\x{a1}-\x{167f}\x{1681}-\x{1fff}\x{200b}-\x{2027})"
          R"(\x{202a}-\x{202e}\x{2030}-\x{205e}\x{2060}-\x{2fff}\x{3001}-\x{fefe})"
          R"(\x{ff00}-\x{10ffff})"}};

// PCRE2 knows only the short names of Unicode's general categories.
constexpr std::string_view kUnicodeCategories =
    " Letter=L Cased_Letter=L& LC=L& Uppercase_Letter=Lu Lowercase_Letter=Ll Titlecase_Letter=Lt"
    " Modifier_Letter=Lm Other_Letter=Lo Mark=M Combining_Mark=M Nonspacing_Mark=Mn"
    " Spacing_Mark=Mc Enclosing_Mark=Me Number=N Decimal_Number=Nd digit=Nd Letter_Number=Nl"
    " Other_Number=No Punctuation=P punct=P Connector_Punctuation=Pc Dash_Punctuation=Pd"
    " Open_Punctuation=Ps Close_Punctuation=Pe Initial_Punctuation=Pi Final_Punctuation=Pf"
    " Other_Punctuation=Po Symbol=S Math_Symbol=Sm Currency_Symbol=Sc Modifier_Symbol=Sk"
    " Other_Symbol=So Separator=Z Space_Separator=Zs Line_Separator=Zl Paragraph_Separator=Zp"
    " Other=C Control=Cc cntrl=Cc Format=Cf Surrogate=Cs Private_Use=Co Unassigned=Cn"
    " Assigned=^Cn ";

bool is_pattern_letter(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

class EcmaTranslator {
 public:
  explicit EcmaTranslator(std::string_view pattern) : rest_(pattern) {}

  Result<std::string> run() {
    dot_matches_all_ = skip("(?s)");
    while (!rest_.empty()) {
      WEIR_TRY(term());
    }
    // ECMA-262 clears a capture in each repetition, and PCRE2 does not.
    if (std::ranges::any_of(captures_, [](const Capture& c) { return c.is_used && c.repeats; })) {
      return refuse("a backreference to a repeated group", kBackreferenceRemedy);
    }
    return std::move(out_);
  }

 private:
  // One character or a set of them, as the contents of a class.
  struct Atom {
    std::string text;
    bool is_set = false;
  };
  struct Capture {
    std::string_view name;
    bool is_closed = false;
    bool is_used = false;
    bool repeats = false;
  };
  struct Group {
    std::size_t first_capture = 0;
    bool captures = false;
  };

  static Error refuse(std::string_view what,
                      std::string_view remedy = "use the syntax of ECMA-262") {
    return Error(Errc::kUnsupported, fmt::format("it has {}; {}", what, remedy));
  }
  static Atom code_point(std::uint32_t value) { return {fmt::format("\\x{{{:x}}}", value)}; }

  std::string_view take(std::size_t count) {
    const std::string_view taken = rest_.substr(0, count);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  bool skip(std::string_view text) { return rest_.starts_with(text) && !take(text.size()).empty(); }
  bool is_at(std::string_view characters) const {
    return !rest_.empty() && characters.find(rest_.front()) != std::string_view::npos;
  }
  // Also removes `end`. Empty if it is missing.
  std::string_view take_until(std::string_view end) {
    const std::string_view taken = take(rest_.find(end));
    return skip(end) ? taken : std::string_view();
  }

  Status term() {
    if (skip("(")) {
      return open_group();
    }
    if (skip(")")) {
      close_group();
    } else if (skip("[")) {
      return character_class();
    } else if (skip(".")) {
      out_ += dot_matches_all_ ? "(?s:.)" : R"([^\n\r\x{2028}\x{2029}])";
    } else if (is_at("^$|*+?")) {
      out_ += take(1);
    } else if (is_at("{")) {
      return brace();
    } else if (rest_.size() > 1 && rest_[0] == '\\' &&
               std::string_view("bBAzZ").find(rest_[1]) != std::string_view::npos) {
      out_ += take(2);
    } else if (rest_.size() > 1 && rest_[0] == '\\' &&
               (rest_[1] == 'k' || (rest_[1] >= '1' && rest_[1] <= '9'))) {
      return backreference();
    } else {
      WEIR_TRY_ASSIGN(const Atom next, atom());
      out_ += next.is_set ? "[" + next.text + "]" : next.text;
    }
    return {};
  }

  Status brace() {
    const std::size_t end = rest_.find_first_not_of("0123456789,", 1);
    if (end == std::string_view::npos || end == 1 || rest_[end] != '}') {
      out_.append("\\").append(take(1));
      return {};
    }
    const std::string_view quantifier = take(end + 1);
    if (quantifier[1] == ',' || std::ranges::count(quantifier, ',') > 1) {
      return refuse(fmt::format("the invalid quantifier {}", quantifier));
    }
    out_ += quantifier;
    return {};
  }

  Status open_group() {
    if (skip("?i)")) {
      out_ += "(?i)";
      return {};
    }
    out_ += '(';
    groups_.push_back({captures_.size()});
    for (const std::string_view kind : {"?:", "?=", "?!", "?<=", "?<!", "?i:", "?-i:"}) {
      if (skip(kind)) {
        out_ += kind;
        return {};
      }
    }
    const std::string_view name = skip("?<") ? take_until(">") : "1";
    if (is_at("?*") || name.empty()) {
      return refuse("a kind of group that ECMA-262 does not define");
    }
    groups_.back().captures = true;
    captures_.push_back({name});
    return {};
  }

  void close_group() {
    out_ += ')';
    if (groups_.empty()) {
      return;
    }
    const Group group = groups_.back();
    groups_.pop_back();
    if (group.captures) {
      captures_[group.first_capture].is_closed = true;
    }
    for (std::size_t i = group.first_capture; i < captures_.size() && is_at("*+{"); ++i) {
      captures_[i].repeats = true;
    }
  }

  Status backreference() {
    std::size_t number = 0;
    if (skip("\\k<")) {
      const std::string_view name = take_until(">");
      if (std::ranges::count(captures_, name, &Capture::name) == 1) {
        number = static_cast<std::size_t>(std::ranges::find(captures_, name, &Capture::name) -
                                          captures_.begin() + 1);
      }
    } else {
      take(1);
      number = parse_number(take(rest_.find_first_not_of(kDecimalDigits)), 10).value_or(0);
    }
    if (number == 0 || number > captures_.size() || !captures_[number - 1].is_closed) {
      return refuse("a backreference that names no earlier group", kBackreferenceRemedy);
    }
    captures_[number - 1].is_used = true;
    out_ += fmt::format("\\g{{{}}}", number);
    return {};
  }

  Status character_class() {
    bool is_negated = skip("^");
    std::string contents;
    while (!skip("]")) {
      if (rest_.empty()) {
        return refuse("a [ without a ]");
      }
      if (rest_.size() > 2 && rest_.starts_with("[:") && is_pattern_letter(rest_[2]) &&
          rest_.find(']') != std::string_view::npos && rest_[rest_.find(']') - 1] == ':') {
        contents += take(rest_.find(']') + 1);
        continue;
      }
      WEIR_TRY_ASSIGN(const Atom first, atom());
      contents += first.text;
      if (rest_.size() > 1 && rest_[1] != ']' && skip("-")) {
        WEIR_TRY_ASSIGN(const Atom last, atom());
        contents += (first.is_set || last.is_set ? "\\-" : "-") + last.text;
      }
    }
    if (contents.empty()) {
      contents = kEveryCodePoint;
      is_negated = !is_negated;
    }
    out_ += (is_negated ? "[^" : "[") + contents + "]";
    return {};
  }

  Result<Atom> atom() {
    if (!skip("\\")) {
      return literal();
    }
    if (rest_.empty()) {
      return refuse("a backslash at its end");
    }
    if (!is_pattern_letter(rest_.front()) && !is_at(kDecimalDigits)) {
      return literal();
    }
    const char letter = take(1).front();
    for (const auto& [name, contents] : kEcmaClassEscapes) {
      if (name == letter) {
        return Atom{std::string(contents), true};
      }
    }
    if (const std::size_t at = std::string_view("btnvfr").find(letter); at != std::string::npos) {
      return code_point(static_cast<std::uint32_t>('\b' + at));
    }
    if ((letter == 'p' || letter == 'P') && skip("{")) {
      return property(letter, take_until("}"));
    }
    if (const std::optional<std::uint32_t> value = escaped_code_point(letter)) {
      return code_point(*value);
    }
    return refuse(fmt::format("an escape \\{} that ECMA-262 does not define", letter));
  }

  Atom literal() {
    if (static_cast<unsigned char>(rest_.front()) < 0x80) {
      return code_point(static_cast<unsigned char>(take(1).front()));
    }
    std::size_t size = 1;
    while (size < rest_.size() && (static_cast<unsigned char>(rest_[size]) & 0xC0U) == 0x80) {
      ++size;
    }
    return {std::string(take(size))};
  }

  static std::optional<std::uint32_t> parse_number(std::string_view digits, int base) {
    std::uint32_t value = 0;
    const auto [end, error] = std::from_chars(digits.begin(), digits.end(), value, base);
    return error == std::errc() && end == digits.end() ? std::optional(value) : std::nullopt;
  }

  std::optional<std::uint32_t> take_hex(std::size_t digits) {
    return rest_.size() < digits ? std::nullopt : parse_number(take(digits), 16);
  }

  std::optional<std::uint32_t> escaped_code_point(char letter) {
    if (letter == '0' && !is_at(kDecimalDigits)) {
      return 0;
    }
    if (letter == 'c' && !rest_.empty() && is_pattern_letter(rest_.front())) {
      return take(1).front() % 32;
    }
    if (letter != 'u') {
      return letter == 'x' ? take_hex(2) : std::nullopt;
    }
    if (skip("{")) {
      return parse_number(take_until("}"), 16);
    }
    const std::optional<std::uint32_t> high = take_hex(4);
    const std::string_view after_high = rest_;
    if (high && *high >> 10U == 0xD800 >> 10 && skip("\\u")) {
      if (const auto low = take_hex(4); low && *low >> 10U == 0xDC00 >> 10) {
        return 0x10000 + ((*high - 0xD800) << 10U) + (*low - 0xDC00);
      }
    }
    rest_ = after_high;
    return high;
  }

  static Atom property(char letter, std::string_view name) {
    if (name.starts_with("gc=") || name.starts_with("General_Category=")) {
      name.remove_prefix(name.find('=') + 1);
    }
    const std::size_t at = kUnicodeCategories.find(fmt::format(" {}=", name));
    if (at != std::string_view::npos) {
      name = kUnicodeCategories.substr(at + name.size() + 2);
      name = name.substr(0, name.find(' '));
    }
    return {fmt::format("\\{}{{{}}}", letter, name), true};
  }

  std::string_view rest_;
  std::string out_;
  bool dot_matches_all_ = false;
  std::vector<Capture> captures_;
  std::vector<Group> groups_;  // those that are open
};

}  // namespace

Result<std::string> ecma_pattern_to_pcre(std::string_view pattern) {
  // PCRE2 compiles a pattern into at most 64 KiB.
  constexpr std::size_t kPatternBytesMax = 64 << 10;
  if (pattern.size() > kPatternBytesMax) {
    return Error(Errc::kUnsupported,
                 "it is longer than 64 KiB; divide it among the schemas of an anyOf, or use enum");
  }
  return EcmaTranslator(pattern).run();
}

}  // namespace weir::state
