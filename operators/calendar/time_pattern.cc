#include "operators/calendar/time_fields.h"

#include <weir/operators/internal/time_pattern.h>
#include <weir/operators/internal/time_zone.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <langinfo.h>
#include <map>

namespace weir::internal {
namespace {

struct NumberConversion {
  char letter;
  TimeFields::Field TimeFields::* field;
  int least;
  int greatest;
};

// A year below 100 was meant for %y.
constexpr NumberConversion kNumberConversions[] = {
    {'Y', &TimeFields::year, 100, 9999},     {'m', &TimeFields::month, 1, 12},
    {'d', &TimeFields::day, 1, 31},          {'H', &TimeFields::hour, 0, 23},
    {'M', &TimeFields::minute, 0, 59},       {'S', &TimeFields::second, 0, 60},
    {'y', &TimeFields::short_year, 0, 99},   {'I', &TimeFields::hour_of_12, 1, 12},
    {'j', &TimeFields::day_of_year, 1, 366}, {'C', &TimeFields::century, 1, 99},
    {'G', &TimeFields::iso_year, 100, 9999}, {'g', &TimeFields::short_iso_year, 0, 99},
    {'V', &TimeFields::iso_week, 1, 53},     {'U', &TimeFields::sunday_week, 0, 53},
    {'W', &TimeFields::monday_week, 0, 53},  {'u', &TimeFields::weekday, 1, 7},
    {'w', &TimeFields::weekday, 0, 6}};

// All conversions that stand for no others. A pattern has at most one of each group.
constexpr std::string_view kConversionGroups[] = {"Yy",  "C",  "mb", "d", "j", "Gg", "V", "U", "W",
                                                  "auw", "HI", "p",  "M", "S", "f",  "s", "z", "Z"};

struct ConversionNeed {
  std::string_view any;
  std::string_view needs_any;
  std::string_view mistake;
};

constexpr ConversionNeed kConversionNeeds[] = {
    {"C", "Yy", "has a century but no year; add %y"},
    {"Gg", "V", "has the year of an ISO week but no week; use %Y, or add %V"},
    {"UW", "Yy", "has a week but no year; add %Y"},
    {"Vauw", "YyGg", "has a week or a weekday but no year; add %Y"},
    {"auw", "djUVW", "has a weekday but no day or week; add %d or %V"},
    {"d", "mbj", "has a day but no month; add %m, as %M is the minute"},
    {"I", "p", "has an hour from 1 to 12 without AM or PM; add %p, or use %H"},
    {"p", "HI", "has AM or PM but no hour; add %I"},
    {"M", "HI", "has a minute but no hour; add %H, or use %m for the month"},
    {"S", "M", "has a second but no minute; add %M"},
    {"f", "Ss", "has a fraction but no second; add %S"}};

// Empty unless the conversion stands for others.
std::string_view expansion_of(char conversion) {
  static constexpr std::pair<char, std::string_view> kExpansions[] = {
      {'F', "%Y-%m-%d"}, {'T', "%H:%M:%S"}, {'R', "%H:%M"}, {'D', "%m/%d/%y"}, {'r', "%I:%M:%S %p"},
      {'e', "%d"},       {'k', "%H"},       {'l', "%I"},    {'B', "%b"},       {'h', "%b"},
      {'A', "%a"},       {'P', "%p"},       {'n', " "},     {'t', " "}};
  for (const auto& [letter, expansion] : kExpansions) {
    if (letter == conversion) {
      return expansion;
    }
  }
  for (const auto& [letter, item] :
       {std::pair('c', D_T_FMT), std::pair('x', D_FMT), std::pair('X', T_FMT)}) {
    if (letter == conversion) {
      return ::nl_langinfo(item);
    }
  }
  return {};
}

// Takes the parts of a time from the front of a text.
class TimeScanner {
 public:
  // With kOptional, "930" is 09:30, as in strptime().
  enum class Padding { kOptional, kRequired };

  TimeScanner(std::string_view text, Padding padding) : rest_(text), padding_(padding) {}

  // White space matches any amount of it, as in strptime().
  bool literal(std::string_view expected) {
    return std::ranges::all_of(
        expected, [this](char byte) { return is_space(byte) ? skip_spaces() : take(byte); });
  }

  bool field(char conversion) {
    skip_spaces();
    switch (conversion) {
      case 'a':
      case 'b':
      case 'p':
        return name(conversion);
      case 'f':
        return fraction();
      case 's':
        return unix_seconds();
      case 'z':
        offset_ = take('Z') ? std::optional<std::int64_t>(0) : take_utc_offset(rest_);
        return offset_.has_value();
      default:
        return number(
            *std::ranges::find(kNumberConversions, conversion, &NumberConversion::letter));
    }
  }

  void optional_fraction() {
    if (has_digit_at(1) && (take('.') || take(','))) {
      fraction();
    }
  }

  void zone_name(const std::string& next_literal, char next_conversion) {
    const std::string ends =
        next_literal.empty() && next_conversion == 'z' ? " +-" : " " + next_literal.substr(0, 1);
    skip_spaces();
    zone_name_ = rest_.substr(0, rest_.find_first_of(ends));
    rest_.remove_prefix(zone_name_.size());
  }

  std::optional<PatternTime> finish(std::optional<std::int64_t> literal_offset) const {
    std::optional<Iso8601Time> time = rest_.empty() ? fields_.to_time() : std::nullopt;
    if (!time) {
      return std::nullopt;
    }
    if (unix_seconds_) {
      return PatternTime{{std::chrono::seconds(*unix_seconds_), time->fraction}, true};
    }
    const std::optional<std::int64_t> offset = offset_ ? offset_ : literal_offset;
    time->seconds -= std::chrono::seconds(offset.value_or(0));
    return PatternTime{*time, offset.has_value(), offset ? std::string_view() : zone_name_};
  }

 private:
  static bool is_space(char byte) { return byte == ' ' || (byte >= '\t' && byte <= '\r'); }

  bool has_digit_at(std::size_t at) const {
    return at < rest_.size() && rest_[at] >= '0' && rest_[at] <= '9';
  }
  int take_digit() {
    const int digit = rest_.front() - '0';
    rest_.remove_prefix(1);
    return digit;
  }
  bool take(char byte) {
    const bool is_next = rest_.starts_with(byte);
    rest_.remove_prefix(is_next ? 1 : 0);
    return is_next;
  }
  bool skip_spaces() {
    while (!rest_.empty() && is_space(rest_.front())) {
      rest_.remove_prefix(1);
    }
    return true;
  }

  bool number(const NumberConversion& conversion) {
    if (!has_digit_at(0)) {
      return false;
    }
    int value = 0;
    for (int room = conversion.greatest;
         room > 0 && (padding_ == Padding::kRequired || 10 * value <= conversion.greatest) &&
         has_digit_at(0);
         room /= 10) {
      value = (10 * value) + take_digit();
    }
    fields_.*conversion.field = value;
    return value >= conversion.least && value <= conversion.greatest;
  }

  bool fraction() {
    const bool has_digits = has_digit_at(0);
    for (std::chrono::nanoseconds place(100'000'000); has_digit_at(0); place /= 10) {
      fields_.fraction += place * take_digit();
    }
    return has_digits;
  }

  bool unix_seconds() {
    constexpr std::int64_t kYear10000 = 253'402'300'800;
    std::int64_t seconds = has_digit_at(0) ? 0 : kYear10000;
    while (seconds < kYear10000 && has_digit_at(0)) {
      seconds = (10 * seconds) + take_digit();
    }
    unix_seconds_ = seconds;
    return seconds < kYear10000;
  }

  // strptime() knows the names of the program's locale. It applies %p only to an hour, here 12.
  bool name(char conversion) {
    std::array<char, 64> text{'1', '2'};
    rest_.copy(text.data() + 2, text.size() - 3);
    const std::array<char, 5> pattern{'%', 'I', '%', conversion};
    std::tm parts{};
    const char* const end = ::strptime(text.data(), pattern.data(), &parts);
    if (end == nullptr) {
      return false;
    }
    rest_.remove_prefix(static_cast<std::size_t>(end - text.data() - 2));
    if (conversion == 'a') {
      fields_.weekday = parts.tm_wday;
    } else if (conversion == 'b') {
      fields_.month = parts.tm_mon + 1;
    } else {
      fields_.half_of_day = parts.tm_hour / 12;
    }
    return true;
  }

  std::string_view rest_;
  Padding padding_;
  TimeFields fields_;
  std::optional<std::int64_t> unix_seconds_;
  std::optional<std::int64_t> offset_;
  std::string_view zone_name_;
};

// A short number after a hyphen is more likely a counter, as in 103000-1.
std::optional<std::int64_t> unmistakable_offset(std::string_view text) {
  constexpr std::size_t kWithMinutes = 5;
  std::string_view rest = text;
  const std::optional<std::int64_t> offset = take_utc_offset(rest);
  return text.starts_with('+') || text.size() - rest.size() >= kWithMinutes ? offset : std::nullopt;
}

}  // namespace

Result<TimePattern> TimePattern::compile(std::string_view pattern) {
  TimePattern compiled;
  std::string mistake = compiled.append(pattern);
  mistake = mistake.empty() ? compiled.check() : mistake;
  if (!mistake.empty()) {
    return Error(Errc::kInvalidConfig,
                 fmt::format("the time pattern {} {}", json_string(pattern), mistake));
  }
  if (!compiled.has("zZ")) {
    compiled.find_literal_offset();
  }
  // A fraction without a mark takes any number of digits, so it would hide a shift of the fields.
  compiled.needs_padding_ = std::ranges::any_of(compiled.steps_, [](const Step& step) {
    return step.conversion == 'f' && step.literal.empty();
  });
  return compiled;
}

// Bounds: kPatternsMax; then the thread compiles them again.
const Result<TimePattern>& TimePattern::cached(std::string_view pattern) {
  constexpr std::size_t kPatternsMax = 100;
  thread_local std::map<std::string, Result<TimePattern>, std::less<>> patterns;
  if (const auto found = patterns.find(pattern); found != patterns.end()) {
    return found->second;
  }
  if (patterns.size() == kPatternsMax) {
    patterns.clear();
  }
  return patterns.emplace(pattern, compile(pattern)).first->second;
}

bool TimePattern::has(std::string_view any_conversion) const {
  return std::ranges::any_of(steps_, [any_conversion](const Step& step) {
    return any_conversion.find(step.conversion) != std::string_view::npos;
  });
}

std::string TimePattern::append(std::string_view pattern) {
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    const bool is_literal = pattern[at] != '%';
    at += is_literal ? 0 : 1;
    if (is_literal || pattern.substr(at).starts_with('%')) {
      steps_.back().literal += pattern[at];
      continue;
    }
    at = pattern.find_first_not_of("-_^#:0123456789EO", at);  // they only affect printing
    if (at == std::string_view::npos) {
      return "ends within a field; write a percent sign as %%";
    }
    const char conversion = pattern[at];
    if (const std::string_view expansion = expansion_of(conversion); !expansion.empty()) {
      if (std::string mistake = append(expansion); !mistake.empty()) {
        return mistake;
      }
      continue;
    }
    const auto* const group =
        std::ranges::find_if(kConversionGroups, [&](std::string_view letters) {
          return letters.find(conversion) != std::string_view::npos;
        });
    if (group == std::end(kConversionGroups)) {
      return fmt::format("has the unknown field %{}; use those of strptime, or %f for a fraction",
                         conversion);
    }
    if (has(*group)) {
      return fmt::format("has the field of %{} twice; correct one (%m is the month, %M the minute)",
                         conversion);
    }
    steps_.back().conversion = conversion;
    steps_.emplace_back();
  }
  return {};
}

std::string TimePattern::check() const {
  if (has("s") && has("YyGgmbjHI")) {
    return "has other fields beside %s, which is a whole Unix time; use %S for the second";
  }
  for (const ConversionNeed& need : kConversionNeeds) {
    if (has(need.any) && !has(need.needs_any)) {
      return std::string(need.mistake);
    }
  }
  return has("HI") && has("YyGgmb") && !has("djauw") ? "has an hour but no day; add %d" : "";
}

void TimePattern::find_literal_offset() {
  bool follows_clock = false;
  for (const Step& step : steps_) {
    std::string_view text = step.literal;
    const bool ends_clock = follows_clock || (step.conversion == 0 && has("HI"));
    follows_clock = std::string_view("MSfp").find(step.conversion) != std::string_view::npos;
    if (const std::size_t utc = std::min(text.find("UTC"), text.find("GMT")); utc < text.size()) {
      text.remove_prefix(utc + 3);
      literal_offset_ = take_utc_offset(text).value_or(0);
    } else if (step.conversion == 0 && text.ends_with('Z')) {
      literal_offset_ = 0;
    } else if (const std::size_t sign = text.find_first_of(ends_clock ? "+-" : "+");
               sign < text.size()) {
      text.remove_prefix(sign);
      literal_offset_ = literal_offset_ ? literal_offset_ : unmistakable_offset(text);
    }
  }
}

std::optional<PatternTime> TimePattern::read(std::string_view text) const {
  TimeScanner in(
      text, needs_padding_ ? TimeScanner::Padding::kRequired : TimeScanner::Padding::kOptional);
  bool follows_seconds = false;
  for (const Step& step : steps_) {
    // Seconds may have a fraction or not, whether or not the pattern has ".%f".
    const bool has_mark = step.literal.starts_with('.') || step.literal.starts_with(',');
    const bool is_fraction =
        follows_seconds && has_mark && step.literal.size() == 1 && step.conversion == 'f';
    if (is_fraction || (follows_seconds && !has_mark && !has("f"))) {
      in.optional_fraction();
    }
    follows_seconds = step.conversion == 'S' || step.conversion == 's';
    if (is_fraction) {
      continue;
    }
    if (!in.literal(step.literal)) {
      return std::nullopt;
    }
    if (step.conversion == 'Z') {
      const Step& next = (&step)[1];
      in.zone_name(next.literal, next.conversion);
    } else if (step.conversion != 0 && !in.field(step.conversion)) {
      return std::nullopt;
    }
  }
  return in.finish(literal_offset_);
}

}  // namespace weir::internal
