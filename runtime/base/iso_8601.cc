#include <weir/runtime/iso_8601.h>

namespace weir::internal {
namespace {

constexpr unsigned kNoDigits = 10'000;  // above the range of every field

unsigned iso_digit(char byte) {
  return static_cast<unsigned>(byte - '0');  // above 9 if it is none
}

unsigned two_digits_at(const char* at) {
  const unsigned tens = iso_digit(at[0]);
  const unsigned ones = iso_digit(at[1]);
  return tens <= 9 && ones <= 9 ? (10 * tens) + ones : kNoDigits;
}

// Reads what follows the minutes, from the front of a text.
class IsoFields {
 public:
  IsoFields(const char* at, const char* end) : at_(at), end_(end) {}

  unsigned two_digits() {
    if (end_ - at_ < 2) {
      return kNoDigits;
    }
    at_ += 2;
    return two_digits_at(at_ - 2);
  }
  bool skip(char c) {
    if (at_end() || *at_ != c) {
      return false;
    }
    ++at_;
    return true;
  }
  // The digits after the decimal point. Those beyond the ninth are ignored.
  bool fraction(unsigned& nanoseconds) {
    const char* const first = at_;
    for (unsigned scale = 100'000'000; !at_end() && iso_digit(*at_) <= 9; scale /= 10) {
      nanoseconds += scale * iso_digit(*at_++);
    }
    return at_ != first;
  }
  // Minutes that the zone is ahead of UTC. False if the rest is no zone.
  bool zone(int& total) {
    if (at_end() || (skip('Z') && at_end())) {
      return true;
    }
    const bool is_ahead = skip('+');
    const unsigned hours = is_ahead || skip('-') ? two_digits() : kNoDigits;
    static_cast<void>(skip(':'));
    const unsigned minutes = at_end() ? 0 : two_digits();
    total = static_cast<int>((hours * 60) + minutes) * (is_ahead ? 1 : -1);
    return hours <= 14 && minutes <= 59 && at_end();
  }

 private:
  bool at_end() const { return at_ == end_; }

  const char* at_;
  const char* end_;
};

}  // namespace

[[gnu::flatten]] std::optional<Iso8601Time> parse_iso_8601(std::string_view text) {
  constexpr std::size_t kDateBytes = 10;    // 2026-03-01
  constexpr std::size_t kMinuteBytes = 16;  // 2026-03-01T12:30
  const char* const at = text.data();
  if (text.size() < kDateBytes || at[4] != '-' || at[7] != '-') {
    return std::nullopt;
  }
  const unsigned year = (100 * two_digits_at(at)) + two_digits_at(at + 2);
  const unsigned month = two_digits_at(at + 5);
  const unsigned day = two_digits_at(at + 8);
  if (year > 9999 || month < 1 || month > 12 || day < 1 || day > 31) {
    return std::nullopt;
  }
  const std::chrono::year_month_day date{std::chrono::year(static_cast<int>(year)),
                                         std::chrono::month(month), std::chrono::day(day)};
  if (day > 28 && !date.ok()) {
    return std::nullopt;
  }
  const std::chrono::seconds midnight = std::chrono::sys_days(date).time_since_epoch();
  if (text.size() == kDateBytes) {
    return Iso8601Time{midnight, {}};
  }
  if (text.size() < kMinuteBytes || (at[10] != 'T' && at[10] != 't' && at[10] != ' ') ||
      at[13] != ':') {
    return std::nullopt;
  }
  const unsigned hour = two_digits_at(at + 11);
  const unsigned minute = two_digits_at(at + 14);
  IsoFields in(at + kMinuteBytes, at + text.size());
  const bool has_seconds = in.skip(':');
  unsigned second = has_seconds ? in.two_digits() : 0;
  unsigned nanosecond = 0;
  int zone = 0;
  if (hour > 23 || minute > 59 ||
      (has_seconds && (in.skip('.') || in.skip(',')) && !in.fraction(nanosecond)) ||
      !in.zone(zone)) {
    return std::nullopt;
  }
  if (second > 59) {
    // In any zone, a leap second ends a quarter of an hour. Unix time has no room for it, so it
    // becomes the last instant of its minute, which keeps its day and its order.
    if (second > 60 || minute % 15 != 14) {
      return std::nullopt;
    }
    second = 59;
    nanosecond = 999'999'999;
  }
  return Iso8601Time{midnight + std::chrono::seconds((((hour * 60) + minute) * 60) + second) -
                         std::chrono::minutes(zone),
                     std::chrono::nanoseconds(nanosecond)};
}

}  // namespace weir::internal
