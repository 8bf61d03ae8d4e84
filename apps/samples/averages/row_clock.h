#pragma once

#include "apps/lib/input/date_text.h"
#include "apps/lib/input/local_times.h"
#include "apps/samples/averages/csv_layout.h"

#include <weir/operators/internal/time_zone.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::averages {

// Completes the dates of one file with the time of day from another column and with the time zone.
// Threading: confined to its owner.
class RowClock {
 public:
  RowClock(const CsvLayout& layout, const CsvOptions& options, Timestamp now);

  // Requires: `date` is the reading of the row's date column. Errors: kInvalidRecord.
  Result<cli::DateReadings> complete(cli::DateReadings date,
                                     const std::vector<std::string>& fields);

 private:
  std::optional<Timestamp> read_digits(const std::string& text);
  cli::DateReadings from_local(cli::DateReadings date);

  std::size_t date_column_;
  std::optional<std::size_t> time_column_;
  bool is_guess_;  // the column merely follows the date, so only a time with a colon counts
  std::string date_format_;
  Timestamp now_;
  std::unique_ptr<const internal::TimeZone> zone_;
  std::optional<cli::LocalTimes> month_first_;  // each reading has its own order of rows
  std::optional<cli::LocalTimes> day_first_;
  std::optional<bool> has_seconds_;  // whether times without colons are hhmmss or hhmm
};

}  // namespace weir::averages
