#include "apps/lib/input/time_column.h"

#include "apps/lib/input/ascii.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>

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

// "1.5e3" as "1500.0", because a double would lose the last digits of a time in nanoseconds.
std::optional<std::string> without_exponent(std::string_view number, std::size_t mark) {
  constexpr std::int64_t kExponentMax = 30;
  const std::string_view power = number.substr(mark + 1);
  const std::optional<std::int64_t> places =
      whole_number(power.substr(power.find_first_of("+-") == 0 ? 1 : 0));
  const std::size_t sign = number.starts_with('-') ? 1 : 0;
  std::string digits(number.substr(sign, mark - sign));
  const std::size_t point = std::min(digits.find('.'), digits.size());
  digits.erase(point, 1);
  if (!places || *places > kExponentMax || digits.empty() ||
      !std::ranges::all_of(digits, is_digit)) {
    return std::nullopt;
  }
  const std::string zeros(static_cast<std::size_t>(*places), '0');
  return fmt::format("{}0{}0", number.substr(0, sign),
                     power.starts_with('-') ? (zeros + digits).insert(point, ".")
                                            : (digits + zeros).insert(point + zeros.size(), "."));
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
  const std::set<std::string>& window_zones = notices.window_zones();
  TimeSpelling spelling{format.date_format, format.time_unit, nullptr,
                        format.time_zone.empty() && !window_zones.empty(), format.repeated_hour};
  const std::string& zone = spelling.has_window_zone && window_zones.size() == 1
                                ? *window_zones.begin()
                                : format.time_zone;
  if (!zone.empty()) {
    spelling.zone = std::make_shared<internal::TimeZone>(internal::TimeZone::load(zone).value());
  }
  return spelling;
}

// A member that counts days holds a date, which no zone may move.
TimeColumn::TimeColumn(Kind kind, std::optional<TimeUnit> unit, TimeSpelling spelling)
    : kind_(unit && unit->numerator >= kSecondsPerDay ? Kind::kDate : kind),
      unit_(unit),
      spelling_(std::move(spelling)) {
  if (spelling_.date_format.find('%') != std::string::npos) {
    pattern_ = internal::TimePattern::compile(spelling_.date_format).value();
  }
  rewind();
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
  if (const std::size_t mark = cell.find_first_of("eE"); mark != std::string::npos) {
    const std::optional<std::string> plain = without_exponent(cell, mark);
    return plain ? read_count(*plain) : std::nullopt;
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
    memory_.order =
        memory_.order == DateOrder::kUnknown || memory_.order == shown ? shown : DateOrder::kMixed;
  }
}

void TimeColumn::learn(std::span<const std::string* const> cells) {
  bool are_spreadsheet_days = unit_.has_value() && !cells.empty();
  for (const std::string* const cell : cells) {
    const std::string date = cell->substr(0, cell->size() - trailing_zone_name(*cell).size());
    learn_order(read_date(date, spelling_.date_format, kCenturyPivot));
    const std::optional<Count> count = unit_ ? read_count(*cell) : std::nullopt;
    const bool is_early = count && count->billionths > 0 && count->in(*unit_) < start_of_year(1980);
    are_spreadsheet_days &= (is_early || (count && kind_ == Kind::kDate)) &&
                            is_between(count->in_spreadsheet_days(), 2000, 2040);
    if (is_early && !other_reading(*cell, *count)) {
      memory_.counting = Counting::kOwnUnit;
    }
  }
  memory_.counting = are_spreadsheet_days ? Counting::kSpreadsheetDays : memory_.counting;
  rewind();
}

void TimeColumn::rewind() {
  if (spelling_.zone != nullptr && kind_ == Kind::kInstant) {
    memory_.local_times.emplace(*spelling_.zone);
  }
}

// Returns the notes.
unsigned TimeColumn::to_utc(std::chrono::seconds& time) {
  LocalTimes& rows = *memory_.local_times;
  const LocalTimes::Instants instants = rows.instants_of(time.count());
  unsigned notes = 0;
  if (instants.is_skipped) {
    notes = spelling_.has_window_zone ? CellValue::kUnlikelyZone : CellValue::kSkippedTime;
  }
  if (!spelling_.repeated_hour.empty()) {
    time =
        std::chrono::seconds(spelling_.repeated_hour == "later" ? instants.last : instants.first);
    return notes;
  }
  time = std::chrono::seconds(rows.choose(instants));
  return notes | (instants.first != instants.last ? CellValue::kRepeatedTime : 0U) |
         (rows.has_guessed() ? CellValue::kUnorderedHour : 0U);
}

CellText TimeColumn::to_text(internal::Iso8601Time time, bool has_zone, unsigned notes) {
  const bool is_local = !has_zone && kind_ == Kind::kInstant;
  if (is_local && memory_.local_times) {
    notes |= to_utc(time.seconds);
  }
  const auto days = std::chrono::floor<std::chrono::days>(time.seconds);
  const std::chrono::nanoseconds clock = time.seconds - days + time.fraction;
  if (is_local && spelling_.zone == nullptr) {
    notes |= spelling_.has_window_zone ? CellValue::kRivalZones : 0U;
    notes |= clock.count() != 0 ? CellValue::kNoOffset : 0U;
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
  if (!spelling_.unit.empty() || memory_.counting == Counting::kSpreadsheetDays) {
    if (is_between(count.in(kDayUnit), 0, 10'000)) {
      return to_value(split_nanos(count.in_spreadsheet_days()), false,
                      spelling_.unit.empty() ? CellValue::kOtherUnit : 0U);
    }
    return convert_in_unit(cell, count, kDayUnit);
  }
  const WideNanos time = count.in(*unit_);
  if (time > 0 && !is_between(time, 1980, 2200)) {
    if (std::optional<CellValue> other = other_reading(cell, count);
        other && memory_.counting != Counting::kOwnUnit) {
      memory_.counting = Counting::kOtherUnit;
      return *std::move(other);
    }
    if (time < start_of_year(1980) &&
        std::exchange(memory_.counting, Counting::kOwnUnit) == Counting::kOtherUnit) {
      memory_.counting = Counting::kOtherUnit;
      return Error(Errc::kInvalidRecord,
                   fmt::format("'{}' is not a time like the earlier ones; set --time-unit", cell));
    }
  }
  // The serde reads no number as nanoseconds.
  const bool is_read_as_it_is = unit_->denominator != kNanosPerSecond && whole_number(cell) &&
                                (cell.size() == 1 || cell.front() != '0');
  return is_read_as_it_is ? CellValue{cell} : counted_time(cell, count, *unit_, 0);
}

// A date and a local time stay as they are written.
Result<CellValue> TimeColumn::in_named_zone(internal::PatternTime read, unsigned notes) {
  if (!read.zone_name.empty() && kind_ == Kind::kInstant) {
    WEIR_TRY_ASSIGN(const std::chrono::seconds offset,
                    named_offset(read.zone_name, read.time.seconds, spelling_.zone.get()));
    read.time.seconds -= offset;
    read.has_offset = true;
  }
  return to_value(read.time, read.has_offset, notes);
}

Result<CellValue> TimeColumn::convert_by_pattern(const std::string& cell) {
  const std::optional<internal::PatternTime> read = pattern_->read(cell);
  return read ? in_named_zone(*read, 0) : CellValue();
}

Result<CellValue> TimeColumn::convert_text(const std::string& cell) {
  const std::string& format = spelling_.date_format;
  const std::string_view zone_name = trailing_zone_name(cell);
  const std::string date = cell.substr(0, cell.size() - zone_name.size());
  const DateReadings readings = read_date(date, format, kCenturyPivot);
  if (unit_ && memory_.order == DateOrder::kUnknown) {  // JSON has no sample
    learn_order(readings);
  }
  const bool has_order =
      memory_.order == DateOrder::kMonthFirst || memory_.order == DateOrder::kDayFirst;
  const std::optional<Timestamp> time =
      memory_.order == DateOrder::kMonthFirst ? readings.month_first : readings.day_first;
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
  const DateReadings other = read_date(date, format, *time < kYear2000 ? 2 * kCenturyPivot : 0);
  const bool has_century = time == other.month_first || time == other.day_first;
  const bool has_offset = is_instant(date, format, *time);
  return in_named_zone({split_nanos((WideNanos{*time} * 1'000'000) + finer_nanoseconds(date)),
                        has_offset, has_offset ? std::string_view() : zone_name},
                       CellValue::kRespelled | (has_century ? 0U : CellValue::kShortYear));
}

CellText TimeColumn::convert_iso(std::string_view cell, Cells wanted) {
  const std::optional<internal::Iso8601Time> time = internal::parse_iso_8601(cell);
  if (!time) {
    return {};
  }
  // Up to the minutes, and with seconds alone, there is no room for a zone.
  const bool lacks_zone = cell.size() <= 16 || (cell.size() == 19 && cell[16] == ':');
  const bool has_zone = cell.ends_with('Z') || (!lacks_zone && states_time_zone(cell, {}));
  const bool is_normal =
      cell.size() == 20 && cell[10] == 'T' && cell[19] == 'Z' && kind_ != Kind::kDate;
  // Other programs may not read a leap second or a comma.
  const bool is_rare = cell.size() > 19 && (cell[17] == '6' || cell[19] == ',');
  if (((has_zone && unit_) || is_normal) && !is_rare) {
    return {cell, true};
  }
  if (wanted == Cells::kUsual && !has_zone && memory_.local_times) {
    // A cell with a note is converted again, and would count as two rows.
    if (const auto instants = memory_.local_times->instants_of(time->seconds.count());
        instants.first != instants.last) {
      return {};
    }
  }
  return to_text(*time, has_zone, 0);
}

CellText TimeColumn::convert_usual(std::string_view cell) {
  if (pattern_) {
    return {};
  }
  if (cell == unchanged_.view()) {
    return {cell, true};
  }
  CellText time = convert_iso(cell, Cells::kUsual);
  if (time.text.data() == cell.data()) {
    unchanged_.clear();
    unchanged_.append(cell);
  }
  if (time.text.empty() && memory_.counting != Counting::kSpreadsheetDays &&
      !cell.starts_with('0')) {
    const bool takes_fraction = unit_ && unit_->is_epoch && plain_decimal_size(cell) == cell.size();
    const std::int64_t count =
        whole_number(takes_fraction ? cell.substr(0, cell.find('.')) : cell).value_or(-1);
    time.text = count >= usual_counts_.first && count < usual_counts_.second ? cell : "";
  }
  return time;
}

// A pattern comes first, but the other columns of its file may be in ISO 8601.
Result<CellValue> TimeColumn::convert(const std::string& cell) {
  if (pattern_) {
    if (Result<CellValue> value = convert_by_pattern(cell); !value.ok() || !value->json.empty()) {
      return value;
    }
  }
  if (const CellText time = convert_iso(cell, Cells::kAll); !time.text.empty()) {
    return time.value();
  }
  const std::optional<Count> count = read_count(cell);
  if (count && (!spelling_.unit.empty() || (unit_ && !pattern_))) {
    return convert_count(cell, *count);
  }
  if (Result<CellValue> value = pattern_ ? CellValue() : convert_text(cell);
      !value.ok() || !value->json.empty()) {
    return value;
  }
  if (unit_) {
    return count && is_between(count->in(*unit_), 1980, 2200) ? convert_count(cell, *count)
                                                              : no_time(cell);
  }
  return CellValue();
}

}  // namespace weir::cli
