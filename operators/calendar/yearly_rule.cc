#include "operators/calendar/civil_date.h"

#include <weir/operators/internal/yearly_rule.h>

#include <algorithm>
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

std::int64_t day_of_change(const YearlyRule::Change& change, std::int64_t year) {
  constexpr int kFirstOfMarch = 60;
  const auto first_of = [year](int month) { return civil::first_day_of({year, month}); };
  if (change.kind == RuleKind::kDayFromZero) {
    return first_of(1) + change.day;
  }
  if (change.kind == RuleKind::kDayWithoutLeap) {
    return change.day < kFirstOfMarch ? first_of(1) + change.day - 1
                                      : first_of(3) + change.day - kFirstOfMarch;
  }
  const std::int64_t week_end = std::min(first_of(change.month) + (std::int64_t{7} * change.week),
                                         first_of(change.month + 1));
  return civil::last_weekday(std::chrono::weekday(static_cast<unsigned>(change.day)), week_end - 1);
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
  const std::int64_t now = civil::month_of(civil::day_of(time)).year;
  std::int64_t latest = INT64_MIN;
  std::int64_t offset = standard_;
  const auto consider = [&](const Change& change, std::int64_t year, bool starts_daylight) {
    const std::int64_t at = (day_of_change(change, year) * civil::kSecondsPerDay) + change.time -
                            (starts_daylight ? standard_ : daylight_);
    if (at <= time && at >= latest) {
      latest = at;
      offset = starts_daylight ? daylight_ : standard_;
    }
  };
  for (std::int64_t year = now - 1; year <= now + 1; ++year) {
    consider(start_, year, true);
    consider(end_, year, false);
  }
  return offset;
}

}  // namespace weir::internal
