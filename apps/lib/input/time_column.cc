#include "apps/lib/input/time_column.h"

#include "apps/lib/input/ascii.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>

namespace weir::cli {
namespace {

__extension__ using WideNanos = __int128;

constexpr std::int64_t kNanosPerSecond = 1'000'000'000;
constexpr std::int64_t kSecondsPerDay = 86'400;
// As the present for read_date(), 2068-07-01 gives the two-digit years of POSIX's %y.
constexpr Timestamp kCenturyPivot = 3'108'326'400'000;

using NamedUnit = std::pair<std::string_view, TimeUnit>;
constexpr std::array<NamedUnit, 4> kEpochUnits{
    {{"s", {1, 1}}, {"ms", {1, 1000}}, {"us", {1, 1'000'000}}, {"ns", {1, kNanosPerSecond}}}};

constexpr TimeUnit kDayUnit{kSecondsPerDay, 1};

constexpr WideNanos start_of_year(int year) {
  const std::chrono::sys_days day(std::chrono::year(year) / 1 / 1);
  return WideNanos{day.time_since_epoch().count()} * kSecondsPerDay * kNanosPerSecond;
}

bool is_between(WideNanos time, int first_year, int end_year) {
  return time >= start_of_year(first_year) && time < start_of_year(end_year);
}

internal::Iso8601Time split_nanos(WideNanos time) {
  const WideNanos fraction = ((time % kNanosPerSecond) + kNanosPerSecond) % kNanosPerSecond;
  return {std::chrono::seconds(static_cast<std::int64_t>((time - fraction) / kNanosPerSecond)),
          std::chrono::nanoseconds(static_cast<std::int64_t>(fraction))};
}

// YYYYMMDD, YYYYMMDDhhmm or YYYYMMDDhhmmss.
std::optional<internal::Iso8601Time> read_compact_time(std::string_view digits) {
  if ((digits.size() != 8 && digits.size() != 12 && digits.size() != 14) ||
      !(digits.starts_with("19") || digits.starts_with("20"))) {
    return std::nullopt;
  }
  const std::string all = fmt::format("{:0<14}", digits);
  return internal::parse_iso_8601(fmt::format("{}-{}-{}T{}:{}:{}", all.substr(0, 4),
                                              all.substr(4, 2), all.substr(6, 2), all.substr(8, 2),
                                              all.substr(10, 2), all.substr(12, 2)));
}

// read_date() makes an instant of these, and a local day or time of other numbers.
bool is_unix_time(const std::string& cell, Timestamp time) {
  const std::optional<std::int64_t> number = whole_number(cell);
  return number && cell.size() >= 9 && (time == *number || time / 1000 == *number);
}

Error no_time(const std::string& cell) {
  return {Errc::kInvalidRecord,
          fmt::format("'{}' is not a time; set --date-format to mdy, dmy or a pattern such as "
                      "'%d/%b/%Y:%H:%M:%S %z', or --null-marker if it stands for no value",
                      shown_cell(cell))};
}

}  // namespace

struct TimeColumn::Count {
  WideNanos billionths = 0;

  WideNanos in(TimeUnit unit) const { return billionths * unit.numerator / unit.denominator; }
  // Spreadsheets round a time of day, which is a fraction of the day, so whole seconds are meant.
  WideNanos in_spreadsheet_days() const {
    constexpr WideNanos kDayOf1970 = 25'569;
    const WideNanos nanos = (billionths - (kDayOf1970 * kNanosPerSecond)) * kSecondsPerDay;
    return WideNanos{split_nanos(nanos + (kNanosPerSecond / 2)).seconds.count()} * kNanosPerSecond;
  }
};

TimeSpelling TimeSpelling::of(const FileFormat& format, const Notices& notices) {
  TimeSpelling spelling{format.date_format, format.time_unit, nullptr,
                        !notices.likely_zone().empty()};
  if (!format.time_zone.empty()) {
    spelling.zone =
        std::make_shared<internal::TimeZone>(internal::TimeZone::load(format.time_zone).value());
  }
  return spelling;
}

// A member that counts days holds a date, which no zone may move.
TimeColumn::TimeColumn(Kind kind, std::optional<TimeUnit> unit, TimeSpelling spelling)
    : kind_(unit && unit->numerator >= kSecondsPerDay ? Kind::kDate : kind),
      unit_(unit),
      spelling_(std::move(spelling)),
      has_pattern_(spelling_.date_format.find('%') != std::string::npos) {
  if (unit && (unit->denominator < kNanosPerSecond || unit->is_epoch) && spelling_.unit.empty()) {
    const auto count_at = [&](int year) {
      return static_cast<std::int64_t>(start_of_year(year) / kNanosPerSecond * unit->denominator /
                                       unit->numerator);
    };
    usual_counts_ = {count_at(1980) + 1, count_at(2200)};
  }
}

std::optional<TimeColumn::Count> TimeColumn::read_count(const std::string& cell) {
  if (cell.find_first_not_of("-+.eE0123456789") != std::string::npos) {
    return std::nullopt;
  }
  if (double number = 0; cell.find_first_of("eE") != std::string::npos) {
    const auto [end, error] = std::from_chars(cell.data(), cell.data() + cell.size(), number);
    const bool is_valid = error == std::errc() && end == cell.data() + cell.size();
    return is_valid ? read_count(fmt::format("{:.6f}", number)) : std::nullopt;
  }
  const bool is_negative = cell.starts_with('-');
  const std::string_view text = std::string_view(cell).substr(is_negative ? 1 : 0);
  const std::size_t point = std::min(text.find('.'), text.size());
  const std::optional<std::int64_t> whole = whole_number(text.substr(0, point));
  const std::optional<std::int64_t> fraction =
      point == text.size() ? 0 : whole_number(fmt::format("{:0<9.9}", text.substr(point + 1)));
  if (!whole || !fraction) {
    return std::nullopt;
  }
  return Count{((WideNanos{*whole} * kNanosPerSecond) + *fraction) * (is_negative ? -1 : 1)};
}

void TimeColumn::learn_order(const DateReadings& readings) {
  if (readings.month_first.has_value() != readings.day_first.has_value()) {
    const DateOrder shown = readings.month_first ? DateOrder::kMonthFirst : DateOrder::kDayFirst;
    order_ = order_ == DateOrder::kUnknown || order_ == shown ? shown : DateOrder::kMixed;
  }
}

void TimeColumn::learn(std::span<const std::string* const> cells) {
  bool are_spreadsheet_days = unit_.has_value() && !cells.empty();
  for (const std::string* const cell : cells) {
    learn_order(read_date(*cell, spelling_.date_format, kCenturyPivot));
    const std::optional<Count> count = unit_ ? read_count(*cell) : std::nullopt;
    const bool is_early = count && count->billionths > 0 && count->in(*unit_) < start_of_year(1980);
    are_spreadsheet_days &= (is_early || (count && kind_ == Kind::kDate)) &&
                            is_between(count->in_spreadsheet_days(), 2000, 2040);
    if (is_early && !other_reading(*cell, *count)) {
      counting_ = Counting::kOwnUnit;
    }
  }
  counting_ = are_spreadsheet_days ? Counting::kSpreadsheetDays : counting_;
}

// Returns the notes. A time that the clocks show twice is the earlier one, and one that they skip is
// the change.
unsigned TimeColumn::move_to_utc(std::chrono::seconds& time) {
  const internal::TimeZone& zone = *spelling_.zone;
  const auto day = std::chrono::floor<std::chrono::days>(time);
  if (day != steady_day_) {
    // No offset exceeds a day, and no zone changes twice within two days.
    const auto offset_after = [&](std::int64_t days) {
      return zone.offset_at((day.count() + days) * kSecondsPerDay);
    };
    if (const std::int64_t offset = offset_after(1);
        offset == offset_after(-1) && offset == offset_after(3)) {
      steady_day_ = day;
      steady_offset_ = std::chrono::seconds(offset);
    }
  }
  if (day == steady_day_) {
    time -= steady_offset_;
    return 0;
  }
  const std::int64_t local = time.count();
  const std::int64_t first = zone.first_time_at(local);
  const std::int64_t last = local - zone.offset_at(first + kSecondsPerDay);
  time = std::chrono::seconds(first);
  if (first + zone.offset_at(first) != local) {
    return CellValue::kSkippedTime;
  }
  return last > first && last + zone.offset_at(last) == local ? CellValue::kRepeatedTime : 0U;
}

CellText TimeColumn::to_text(internal::Iso8601Time time, bool has_zone, unsigned notes) {
  const bool is_local = !has_zone && kind_ == Kind::kInstant;
  if (is_local && spelling_.zone != nullptr) {
    notes |= move_to_utc(time.seconds);
  }
  const auto days = std::chrono::floor<std::chrono::days>(time.seconds);
  const std::chrono::nanoseconds clock = time.seconds - days + time.fraction;
  if (is_local && spelling_.zone == nullptr && (clock.count() != 0 || spelling_.days_need_zone)) {
    notes |= CellValue::kNoOffset;
  }
  const std::chrono::year_month_day date{std::chrono::sys_days(days)};
  const int year = static_cast<int>(date.year());
  char* at = year >= 0 && year <= 9999
                 ? put_two_digits(year % 100, put_two_digits(year / 100, text_.data()))
                 : std::ranges::copy(fmt::format("{:04}", year), text_.data()).out;
  *at = '-';
  *put_two_digits(static_cast<unsigned>(date.month()), at + 1) = '-';
  at = put_two_digits(static_cast<unsigned>(date.day()), at + 4);
  // A time of day in a date is kept for the schema to refuse.
  if (kind_ != Kind::kDate || clock.count() != 0) {
    *at = 'T';
    at = put_clock(clock, at + 1);
    if (kind_ == Kind::kInstant || has_zone) {
      *at++ = 'Z';
    }
  }
  return {{text_.data(), at}, true, notes};
}

CellValue TimeColumn::to_value(internal::Iso8601Time time, bool has_zone, unsigned notes) {
  return to_text(time, has_zone, notes).value();
}

// The ranges of the readings do not overlap, so there is at most one.
std::optional<CellValue> TimeColumn::other_reading(const std::string& cell, const Count& count) {
  if (const std::optional<internal::Iso8601Time> time = read_compact_time(cell)) {
    return to_value(*time, false, CellValue::kOtherUnit);
  }
  for (const auto& [name, unit] : kEpochUnits) {
    if (is_between(count.in(unit), 1980, 2100)) {
      return to_value(split_nanos(count.in(unit)), true, CellValue::kOtherUnit);
    }
  }
  return std::nullopt;
}

Result<CellValue> TimeColumn::counted_time(const std::string& cell, const Count& count,
                                           TimeUnit unit, unsigned notes) {
  if (!is_between(count.in(unit), 0, 10'000)) {
    return Error(Errc::kInvalidRecord,
                 fmt::format("'{}' is not a time before the year 10000; set --time-unit", cell));
  }
  return to_value(split_nanos(count.in(unit)), true, notes);
}

// The option applies to all columns, but may be meant for another one.
Result<CellValue> TimeColumn::convert_in_unit(const std::string& cell, const Count& count,
                                              TimeUnit given) {
  if (!is_between(count.in(given), 1980, 2200)) {
    if (const auto day = read_compact_time(cell); day && kind_ == Kind::kDate) {
      return to_value(*day, false, CellValue::kRespelled);
    }
    if (unit_ && is_between(count.in(*unit_), 1980, 2200)) {
      return counted_time(cell, count, *unit_, CellValue::kRespelled);
    }
  }
  return counted_time(cell, count, given, 0);
}

Result<CellValue> TimeColumn::convert_count(const std::string& cell, const Count& count) {
  if (const auto* const given = std::ranges::find(kEpochUnits, spelling_.unit, &NamedUnit::first);
      given != kEpochUnits.end()) {
    return convert_in_unit(cell, count, given->second);
  }
  if (!spelling_.unit.empty() || counting_ == Counting::kSpreadsheetDays) {
    if (is_between(count.in(kDayUnit), 0, 10'000)) {
      return to_value(split_nanos(count.in_spreadsheet_days()), false,
                      spelling_.unit.empty() ? CellValue::kOtherUnit : 0U);
    }
    return convert_in_unit(cell, count, kDayUnit);
  }
  const WideNanos time = count.in(*unit_);
  if (time > 0 && !is_between(time, 1980, 2200)) {
    if (std::optional<CellValue> other = other_reading(cell, count);
        other && counting_ != Counting::kOwnUnit) {
      counting_ = Counting::kOtherUnit;
      return *std::move(other);
    }
    if (time < start_of_year(1980) &&
        std::exchange(counting_, Counting::kOwnUnit) == Counting::kOtherUnit) {
      counting_ = Counting::kOtherUnit;
      return Error(Errc::kInvalidRecord,
                   fmt::format("'{}' is not a time like the earlier ones; set --time-unit", cell));
    }
  }
  // The serde reads no number as nanoseconds.
  const bool is_read_as_it_is = unit_->denominator != kNanosPerSecond && whole_number(cell) &&
                                (cell.size() == 1 || cell.front() != '0');
  return is_read_as_it_is ? CellValue{cell} : counted_time(cell, count, *unit_, 0);
}

Result<CellValue> TimeColumn::convert_text(const std::string& cell) {
  const std::string& format = spelling_.date_format;
  const DateReadings readings = read_date(cell, format, kCenturyPivot);
  if (unit_ && order_ == DateOrder::kUnknown) {  // JSON has no sample
    learn_order(readings);
  }
  const bool has_order = order_ == DateOrder::kMonthFirst || order_ == DateOrder::kDayFirst;
  const std::optional<Timestamp> time =
      order_ == DateOrder::kMonthFirst ? readings.month_first : readings.day_first;
  if (!readings.is_valid()) {
    return CellValue();
  }
  if (!time || readings.needs_format ||
      (!has_order && readings.month_first != readings.day_first)) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("'{}' is ambiguous; set --date-format to mdy, dmy, ymd or a pattern",
                             shown_cell(cell)));
  }
  // A year of two digits depends on the present, which is here on the other side of the year 2000.
  constexpr Timestamp kYear2000 = 946'684'800'000;
  const DateReadings other = read_date(cell, format, *time < kYear2000 ? 2 * kCenturyPivot : 0);
  const bool has_century = time == other.month_first || time == other.day_first;
  return to_value(
      split_nanos((WideNanos{*time} * 1'000'000) + finer_nanoseconds(cell)),
      states_time_zone(cell, format) || is_unix_time(cell, *time),
      (has_pattern_ ? 0U : CellValue::kRespelled) | (has_century ? 0U : CellValue::kShortYear));
}

CellText TimeColumn::convert_iso(std::string_view cell) {
  const std::optional<internal::Iso8601Time> time = internal::parse_iso_8601(cell);
  if (!time) {
    return {};
  }
  // Up to the minutes, and with seconds alone, there is no room for a zone.
  const bool lacks_zone = cell.size() <= 16 || (cell.size() == 19 && cell[16] == ':');
  const bool has_zone = cell.ends_with('Z') || (!lacks_zone && states_time_zone(cell, {}));
  const bool is_normal =
      cell.size() == 20 && cell[10] == 'T' && cell[19] == 'Z' && kind_ != Kind::kDate;
  return (has_zone && unit_) || is_normal ? CellText{cell, true} : to_text(*time, has_zone, 0);
}

CellText TimeColumn::convert_usual(std::string_view cell) {
  if (has_pattern_) {
    return {};
  }
  CellText time = convert_iso(cell);
  if (time.text.empty() && counting_ != Counting::kSpreadsheetDays && !cell.starts_with('0')) {
    const bool takes_fraction = unit_ && unit_->is_epoch && plain_decimal_size(cell) == cell.size();
    const std::int64_t count =
        whole_number(takes_fraction ? cell.substr(0, cell.find('.')) : cell).value_or(-1);
    time.text = count >= usual_counts_.first && count < usual_counts_.second ? cell : "";
  }
  return time;
}

// A pattern comes first, but the other columns of its file may be in ISO 8601.
Result<CellValue> TimeColumn::convert(const std::string& cell) {
  if (has_pattern_) {
    if (Result<CellValue> value = convert_text(cell); !value.ok() || !value->json.empty()) {
      return value;
    }
  }
  if (const CellText time = convert_iso(cell); !time.text.empty()) {
    return time.value();
  }
  const std::optional<Count> count = read_count(cell);
  if (count && (!spelling_.unit.empty() || (unit_ && !has_pattern_))) {
    return convert_count(cell, *count);
  }
  if (Result<CellValue> value = convert_text(cell); !value.ok() || !value->json.empty()) {
    return value;
  }
  if (unit_) {
    return count && is_between(count->in(*unit_), 1980, 2200) ? convert_count(cell, *count)
                                                              : no_time(cell);
  }
  return CellValue();
}

}  // namespace weir::cli
