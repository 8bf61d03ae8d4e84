#pragma once

#include "apps/lib/input/date_text.h"
#include "apps/lib/input/price_text.h"
#include "apps/samples/averages/csv_layout.h"
#include "apps/samples/averages/row_clock.h"

#include <optional>
#include <string>

namespace weir::averages {

struct Quote {
  std::uint64_t line = 0;
  std::uint64_t last_line = 0;
  std::string symbol;
  std::string date;  // as written
  Timestamp time = 0;
  std::string price;                     // in the syntax of parse_price()
  std::string error;                     // why the row is invalid; empty if it is valid
  bool has_unknown_date_format = false;  // neither this date nor any other so far is valid
};

// A row whose date and price may still have two meanings.
struct ParsedRow {
  Quote quote;  // the price is as written
  cli::DateReadings date;
  cli::PriceReadings price;
};

// Turns the rows of one file into quotes. It learns the file's date order and decimal separator
// from the values that have only one meaning. Threading: confined to its owner.
class RowParser {
 public:
  // `options.symbol` is used if the layout has no symbol column.
  RowParser(CsvLayout layout, CsvOptions options, Timestamp now);

  // Returns nullopt for titles, headers and comments.
  std::optional<ParsedRow> parse(const CsvRecord& record);
  // Errors: kInvalidArgument, naming the option, if the rows parsed so far leave it ambiguous.
  Status check_unambiguous(const ParsedRow& row) const;
  // Requires: check_unambiguous() accepts the row.
  Quote resolve(ParsedRow row);

 private:
  cli::DateReadings parse_date(const std::string& text);
  Status check_decimal(const ParsedRow& row) const;
  bool has_expected_width(const std::vector<std::string>& fields);
  void learn(const ParsedRow& row);

  const CsvLayout layout_;
  const CsvOptions options_;
  const Timestamp now_;
  RowClock clock_;
  std::size_t first_width_ = 0;
  std::optional<bool> is_day_first_;
  std::optional<bool> is_unix_ms_;
  std::string assumed_price_;  // describes the first resolved price that had two meanings
  bool assumed_comma_ = false;
  bool saw_date_ = false;
  bool saw_point_ = false;
  bool saw_comma_ = false;
};

}  // namespace weir::averages
