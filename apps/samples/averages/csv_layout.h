#pragma once

#include "apps/lib/input/csv_reader.h"
#include "apps/lib/input/date_text.h"

#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::averages {

using cli::CsvReader;
using cli::CsvRecord;
using cli::TextEnd;

inline constexpr std::string_view kNoTimeColumn = "none";

// What the user specified about a price file. Empty values are detected.
struct CsvOptions {
  std::string symbol;
  std::string symbol_column;  // a name, or a number from 1
  std::string date_column;
  std::string price_column;
  std::string date_format;  // see read_date()
  std::string decimal;      // "point" or "comma"
  std::string encoding;
  std::string time_column;  // also kNoTimeColumn
  std::string time_zone;    // a valid IANA name, for times without an offset; empty: UTC
};

// Where the quotes are in a CSV text. The default is "symbol,date,price" without a header.
struct CsvLayout {
  char separator = ',';
  std::optional<std::size_t> symbol = 0;
  std::size_t date = 1;
  std::size_t price = 2;
  std::size_t field_count = 3;
  std::vector<std::string> header = {};  // without unnamed trailing columns
  std::uint64_t header_end = 0;          // the last line of titles and headers
  std::optional<std::size_t> time = {};  // the time of day, if a column is named so or was chosen
};

// As cli::read_date(), but the name of a zone may follow the time even without a pattern.
cli::DateReadings read_quote_date(const std::string& text, const std::string& format,
                                  Timestamp now);

// Detects the layout from the start of a text. Returns nullopt if it needs more text.
// Bounds: decides within 100 rows or 1 MiB. Errors: kInvalidArgument names the option to use.
Result<std::optional<CsvLayout>> detect_layout(std::string_view head, TextEnd end,
                                               const CsvOptions& options, Timestamp now);

// The header as a line of CSV text; empty if the layout has none.
std::string header_line(const CsvLayout& layout);

// Returns the layout that `header`, the header_line() of an earlier file, gives to a text, if that
// text has no header of its own and its rows have the same shape.
std::optional<CsvLayout> inherit_layout(const std::string& header, std::string_view head,
                                        TextEnd end, const CsvOptions& options, Timestamp now);

}  // namespace weir::averages
