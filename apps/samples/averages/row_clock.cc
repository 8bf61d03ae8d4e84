#include "apps/samples/averages/row_clock.h"

#include "apps/lib/input/ascii.h"

#include <fmt/format.h>

#include <chrono>
#include <functional>

namespace weir::averages {
namespace {

Timestamp any_reading(const cli::DateReadings& date) {
  return date.day_first.value_or(date.month_first.value_or(0));
}

template <class Change>
cli::DateReadings changed(cli::DateReadings date, Change change) {
  for (std::optional<Timestamp>* reading : {&date.month_first, &date.day_first}) {
    if (reading->has_value()) {
      *reading = change(**reading);
    }
  }
  return date;
}

}  // namespace

RowClock::RowClock(const CsvLayout& layout, const CsvOptions& options, Timestamp now)
    : date_column_(layout.date),
      time_column_(layout.time),
      is_guess_(!layout.time && options.time_column.empty()),
      date_format_(options.date_format),
      now_(now) {
  if (is_guess_ && layout.symbol != layout.date + 1 && layout.price != layout.date + 1) {
    time_column_ = layout.date + 1;
  }
  if (auto zone =
          options.time_zone.empty() ? std::nullopt : internal::TimeZone::load(options.time_zone)) {
    zone_ = std::make_unique<internal::TimeZone>(std::move(*zone));
    month_first_.emplace(*zone_);
    day_first_.emplace(*zone_);
  }
}

Result<cli::DateReadings> RowClock::complete(cli::DateReadings date,
                                             const std::vector<std::string>& fields) {
  bool is_local = zone_ && !cli::is_instant(fields[date_column_], date_format_, any_reading(date));
  if (any_reading(date) % 86'400'000 != 0) {
    time_column_.reset();  // the dates of this file have their own times
  }
  if (time_column_ && *time_column_ < fields.size() && !fields[*time_column_].empty()) {
    const std::string& text = fields[*time_column_];
    std::optional<Timestamp> time = cli::read_time_of_day(text);
    if (!time && !is_guess_) {
      time = read_digits(text);
    }
    if (time) {
      date = changed(date, [shift = *time](Timestamp day) { return day + shift; });
      is_local = zone_ && !cli::states_time_zone(text, {});
    } else if (!is_guess_) {
      // Some files repeat the date in their time column, or have Unix times there.
      date = read_quote_date(text, date_format_, now_);
      if (!date.is_valid() || (text.size() < 9 && cli::whole_number(text))) {
        return Error(Errc::kInvalidRecord,
                     fmt::format("'{}' is not a time of day like the others; write it as 09:30:00, "
                                 "or ignore the column with --time-column none",
                                 text.substr(0, 64)));
      }
      is_local = zone_ && !cli::is_instant(text, date_format_, any_reading(date));
    }
  }
  if (!date.zone_name.empty()) {
    const std::chrono::seconds local(date.day_first.value_or(0) / 1000);
    WEIR_TRY_ASSIGN(const std::chrono::seconds offset,
                    cli::named_offset(date.zone_name, local, zone_.get()));
    return changed(date, [offset](Timestamp time) { return time - (1000 * offset.count()); });
  }
  return is_local ? from_local(date) : date;
}

// Spreadsheets drop leading zeros, so 1500 is 00:15:00 in a file whose first time has seconds.
std::optional<Timestamp> RowClock::read_digits(const std::string& text) {
  const std::optional<std::int64_t> number = cli::whole_number(text);
  if (!number || text.size() > 6 || *number == 0) {
    return number == 0 ? number : std::nullopt;
  }
  if (!has_seconds_.has_value() && text.size() > 2) {
    has_seconds_ = text.size() > 4;
  }
  if (!has_seconds_.has_value() || (!*has_seconds_ && text.size() > 4)) {
    return std::nullopt;
  }
  const std::int64_t digits = *has_seconds_ ? *number : *number * 100;
  return cli::read_time_of_day(
      fmt::format("{}:{:02}:{:02}", digits / 10'000, digits / 100 % 100, digits % 100));
}

cli::DateReadings RowClock::from_local(cli::DateReadings date) {
  const auto convert = [](cli::LocalTimes& times, Timestamp time) {
    const std::int64_t local =
        std::chrono::floor<std::chrono::seconds>(std::chrono::milliseconds(time)).count();
    return time + ((times.choose(times.instants_of(local)) - local) * 1000);
  };
  date.month_first = date.month_first.transform(std::bind_front(convert, std::ref(*month_first_)));
  date.day_first = date.day_first.transform(std::bind_front(convert, std::ref(*day_first_)));
  return date;
}

}  // namespace weir::averages
