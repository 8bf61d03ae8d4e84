#include <weir/runtime/iso_8601.h>

#include <charconv>

namespace weir::internal {
namespace {

// Reads fields of fixed width from the front of a text.
class IsoFields {
 public:
  explicit IsoFields(std::string_view rest) : rest_(rest) {}

  bool number(std::size_t digits, int low, int high, int& value) {
    if (rest_.size() < digits || !is_digit(rest_[0])) {
      return false;
    }
    const char* const end = rest_.data() + digits;
    const auto [stop, error] = std::from_chars(rest_.data(), end, value);
    if (error != std::errc() || stop != end || value < low || value > high) {
      return false;
    }
    rest_.remove_prefix(digits);
    return true;
  }
  bool skip(char c) {
    if (!rest_.starts_with(c)) {
      return false;
    }
    rest_.remove_prefix(1);
    return true;
  }
  // The digits after the decimal point. Those beyond the ninth are ignored.
  bool fraction(int& nanoseconds) {
    std::size_t digits = 0;
    for (int scale = 100'000'000; digits < rest_.size() && is_digit(rest_[digits]); scale /= 10) {
      nanoseconds += scale * (rest_[digits++] - '0');
    }
    rest_.remove_prefix(digits);
    return digits > 0;
  }
  bool at_end() const { return rest_.empty(); }

 private:
  static bool is_digit(char c) { return c >= '0' && c <= '9'; }
  std::string_view rest_;
};

// Minutes that the zone is ahead of UTC; nullopt when the rest is no zone.
std::optional<int> zone_minutes(IsoFields& in) {
  if (in.at_end() || (in.skip('Z') && in.at_end())) {
    return 0;
  }
  const bool ahead = in.skip('+');
  int hours = 0;
  int minutes = 0;
  if ((!ahead && !in.skip('-')) || !in.number(2, 0, 14, hours)) {
    return std::nullopt;
  }
  static_cast<void>(in.skip(':'));
  if ((!in.at_end() && !in.number(2, 0, 59, minutes)) || !in.at_end()) {
    return std::nullopt;
  }
  const int total = hours * 60 + minutes;
  return ahead ? total : -total;
}

// Time of day and zone.
std::optional<std::chrono::nanoseconds> time_of_day(IsoFields& in) {
  int hour = 0;
  int minute = 0;
  int second = 0;
  int nanosecond = 0;
  if (!in.number(2, 0, 23, hour) || !in.skip(':') || !in.number(2, 0, 59, minute)) {
    return std::nullopt;
  }
  if (in.skip(':') &&
      (!in.number(2, 0, 59, second) || (in.skip('.') && !in.fraction(nanosecond)))) {
    return std::nullopt;
  }
  const std::optional<int> zone = zone_minutes(in);
  if (!zone) {
    return std::nullopt;
  }
  return std::chrono::hours(hour) + std::chrono::minutes(minute - *zone) +
         std::chrono::seconds(second) + std::chrono::nanoseconds(nanosecond);
}

}  // namespace

std::optional<Iso8601Time> parse_iso_8601(std::string_view text) {
  IsoFields in(text);
  int year = 0;
  int month = 0;
  int day = 0;
  if (!in.number(4, 0, 9999, year) || !in.skip('-') || !in.number(2, 1, 12, month) ||
      !in.skip('-') || !in.number(2, 1, 31, day)) {
    return std::nullopt;
  }
  const std::chrono::year_month_day date{std::chrono::year(year),
                                         std::chrono::month(static_cast<unsigned>(month)),
                                         std::chrono::day(static_cast<unsigned>(day))};
  if (!date.ok()) {
    return std::nullopt;
  }
  std::optional<std::chrono::nanoseconds> time = std::chrono::nanoseconds(0);
  if (!in.at_end()) {
    time = in.skip('T') || in.skip('t') || in.skip(' ') ? time_of_day(in) : std::nullopt;
  }
  if (!time) {
    return std::nullopt;
  }
  const auto seconds = std::chrono::floor<std::chrono::seconds>(*time);
  return Iso8601Time{std::chrono::sys_days(date).time_since_epoch() + seconds, *time - seconds};
}

}  // namespace weir::internal
