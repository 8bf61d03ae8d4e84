#include <weir/operators/internal/yearly_rule.h>

#include <algorithm>
#include <cctz/civil_time.h>
#include <charconv>

namespace weir::internal {
namespace {

using RuleKind = YearlyRule::Change::Kind;

// Reads a TZ string from the front. After a mistake, is_valid() is false and the values are void.
class TzParser {
 public:
  explicit TzParser(std::string_view text) : rest_(text) {}

  bool is_valid() const { return is_valid_; }
  bool at_end() const { return rest_.empty(); }
  bool take(char expected) {
    const bool is_there = rest_.starts_with(expected);
    rest_.remove_prefix(is_there ? 1 : 0);
    return is_there;
  }
  void require(char expected) { is_valid_ = take(expected) && is_valid_; }
  void skip_name() {
    const bool is_quoted = take('<');
    rest_.remove_prefix(
        std::min(rest_.size(), rest_.find_first_of(is_quoted ? ">" : "+-,0123456789")));
    if (is_quoted) {
      require('>');
    }
  }
  std::int64_t time() {
    const bool is_negative = !take('+') && take('-');
    std::int64_t seconds = std::int64_t{3600} * number(0, 167);
    for (std::int64_t unit = 60; unit > 0 && take(':'); unit /= 60) {
      seconds += unit * number(0, 59);
    }
    return is_negative ? -seconds : seconds;
  }
  YearlyRule::Change change() {
    YearlyRule::Change found;
    if (take('M')) {
      found.month = number(1, 12);
      require('.');
      found.week = number(1, 5);
      require('.');
      found.day = number(0, 6);
    } else {
      found.kind = take('J') ? RuleKind::kDayWithoutLeap : RuleKind::kDayFromZero;
      found.day = number(0, 365);
    }
    found.time = take('/') ? time() : found.time;
    return found;
  }

 private:
  int number(int least, int most) {
    int value = -1;
    const char* end = std::from_chars(rest_.data(), rest_.data() + rest_.size(), value).ptr;
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    is_valid_ = is_valid_ && value >= least && value <= most;
    return std::clamp(value, least, most);
  }

  std::string_view rest_;
  bool is_valid_ = true;
};

cctz::civil_day day_of_change(const YearlyRule::Change& change, cctz::year_t year) {
  constexpr int kFirstOfMarch = 60;
  if (change.kind == RuleKind::kDayFromZero) {
    return cctz::civil_day(year, 1, 1 + change.day);
  }
  if (change.kind == RuleKind::kDayWithoutLeap) {
    return change.day < kFirstOfMarch ? cctz::civil_day(year, 1, change.day)
                                      : cctz::civil_day(year, 3, 1 + change.day - kFirstOfMarch);
  }
  const auto weekday = static_cast<cctz::weekday>((change.day + 6) % 7);
  const cctz::civil_day day = cctz::next_weekday(cctz::civil_day(year, change.month, 0), weekday) +
                              (std::int64_t{7} * (change.week - 1));
  return day.month() == change.month ? day : day - 7;
}

}  // namespace

std::optional<YearlyRule> YearlyRule::parse(std::string_view text) {
  TzParser in(text);
  YearlyRule rule;
  in.skip_name();
  rule.standard_ = rule.daylight_ = -in.time();  // POSIX counts westwards
  if (!in.at_end()) {
    in.skip_name();
    rule.daylight_ += 3600;
    if (!in.take(',')) {
      rule.daylight_ = -in.time();
      in.require(',');
    }
    rule.start_ = in.change();
    in.require(',');
    rule.end_ = in.change();
  }
  return in.is_valid() && in.at_end() ? std::optional(rule) : std::nullopt;
}

// The latest change at or before the time decides. It can belong to a neighboring year.
std::int64_t YearlyRule::offset_at(std::int64_t time) const {
  if (daylight_ == standard_) {
    return standard_;
  }
  constexpr cctz::civil_second kEpoch;
  const cctz::year_t now = (kEpoch + time).year();
  std::int64_t latest = INT64_MIN;
  std::int64_t offset = standard_;
  const auto consider = [&](const Change& change, cctz::year_t year, bool starts_daylight) {
    const std::int64_t at = (cctz::civil_second(day_of_change(change, year)) - kEpoch) +
                            change.time - (starts_daylight ? standard_ : daylight_);
    if (at <= time && at >= latest) {
      latest = at;
      offset = starts_daylight ? daylight_ : standard_;
    }
  };
  for (cctz::year_t year = now - 1; year <= now + 1; ++year) {
    consider(start_, year, true);
    consider(end_, year, false);
  }
  return offset;
}

}  // namespace weir::internal
