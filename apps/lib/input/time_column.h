#pragma once

#include "apps/lib/input/date_text.h"
#include "apps/lib/input/local_times.h"
#include "apps/lib/input/notices.h"

#include <weir/main/file_format.h>
#include <weir/operators/internal/time_pattern.h>
#include <weir/operators/internal/time_zone.h>
#include <weir/runtime/iso_8601.h>
#include <weir/runtime/result.h>

#include <array>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>

namespace weir::cli {

// The seconds that a time in digits counts, as a fraction.
struct TimeUnit {
  std::int64_t numerator = 1;
  std::int64_t denominator = 1;
  bool is_epoch = false;  // the member reads any count, also with a fraction or in nanoseconds
};

// How the files of one command spell times.
struct TimeSpelling {
  // Requires: check_format() accepts `format`.
  static TimeSpelling of(const FileFormat& format, const Notices& notices);

  std::string date_format;                         // as for read_date()
  std::string unit;                                // as FileFormat::time_unit
  std::shared_ptr<const internal::TimeZone> zone;  // of the option or the windows; null: UTC
  bool has_window_zone = false;    // no zone was given, but the program has windows in some
  std::string repeated_hour = {};  // as in FileFormat
};

// Converts the dates and times of one column or member to JSON. With a zone, it needs the cells in
// the order of their rows (LocalTimes).
class TimeColumn {
 public:
  enum class Kind { kInstant, kLocalTime, kDate };
  enum class DateOrder { kUnknown, kMonthFirst, kDayFirst, kMixed };
  // What the numbers so far have counted, if a unit's time was not plausible.
  enum class Counting { kUnknown, kOwnUnit, kOtherUnit, kSpreadsheetDays };
  // All that earlier cells contribute to the reading of the next.
  struct Memory {
    std::optional<LocalTimes> local_times;  // if instants have a zone
    DateOrder order = DateOrder::kUnknown;
    Counting counting = Counting::kUnknown;
    bool operator==(const Memory&) const = default;
  };

  // `unit` is that of a struct's member. Without it, convert() returns no JSON for what is no time.
  TimeColumn(Kind kind, std::optional<TimeUnit> unit, TimeSpelling spelling);

  // Takes the order of day and month, and the meaning of numbers, from a sample.
  void learn(std::span<const std::string* const> cells);
  // The next cell is that of the first row again.
  void rewind();
  Memory& memory() { return memory_; }
  // Errors: kInvalidArgument if an option must decide, kInvalidRecord; both name the option.
  Result<CellValue> convert(const std::string& cell);
  // What convert() makes of ISO 8601 and of plausible counts of the member's unit. The text is the
  // cell, or is valid until the next call.
  CellText convert_usual(std::string_view cell);

 private:
  enum class Cells { kUsual, kAll };
  struct Count;

  static std::optional<Count> read_count(const std::string& cell);
  Result<CellValue> convert_count(const std::string& cell, const Count& count);
  Result<CellValue> convert_in_unit(const std::string& cell, const Count& count, TimeUnit given);
  Result<CellValue> counted_time(const std::string& cell, const Count& count, TimeUnit unit,
                                 unsigned notes);
  std::optional<CellValue> other_reading(const std::string& cell, const Count& count);
  Result<CellValue> convert_text(const std::string& cell);
  Result<CellValue> convert_by_pattern(const std::string& cell);
  Result<CellValue> in_named_zone(internal::PatternTime read, unsigned notes);
  void learn_order(const DateReadings& readings);
  CellText convert_iso(std::string_view cell, Cells wanted);
  unsigned to_utc(std::chrono::seconds& time);
  CellText to_text(internal::Iso8601Time time, bool has_zone, unsigned notes);
  CellValue to_value(internal::Iso8601Time time, bool has_zone, unsigned notes);

  Kind kind_;
  std::optional<TimeUnit> unit_;
  TimeSpelling spelling_;
  std::optional<internal::TimePattern> pattern_;
  // The counts of `unit_` that are read as they are: from the first, and below the second.
  std::pair<std::int64_t, std::int64_t> usual_counts_;
  std::array<char, 16 + kClockTextBytesMax> text_{};
  Memory memory_;
  TextBuffer unchanged_;  // the last time that needed no conversion; the next is often the same
};

}  // namespace weir::cli
