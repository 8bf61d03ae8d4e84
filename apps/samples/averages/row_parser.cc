#include "apps/samples/averages/row_parser.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/text/escape.h"
#include "apps/samples/averages/price.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::averages {

RowParser::RowParser(CsvLayout layout, CsvOptions options, Timestamp now)
    : layout_(std::move(layout)),
      options_(std::move(options)),
      now_(now),
      clock_(layout_, options_, now) {}

// Some programs end every row, or only the header, with a separator. Any other difference can mean
// that the columns have shifted, as with an unquoted 1,234.50.
bool RowParser::has_expected_width(const std::vector<std::string>& fields) {
  if (first_width_ == 0) {
    first_width_ = fields.size();
  }
  if (fields.size() <= layout_.field_count) {
    return fields.size() >= layout_.header.size() &&
           fields.size() > std::max({layout_.symbol.value_or(0), layout_.date, layout_.price});
  }
  return fields.size() == first_width_ &&
         std::all_of(fields.begin() + static_cast<std::ptrdiff_t>(layout_.field_count),
                     fields.end(), [](const std::string& field) { return field.empty(); });
}

cli::DateReadings RowParser::parse_date(const std::string& text) {
  cli::DateReadings date = read_quote_date(text, options_.date_format, now_);
  saw_date_ = saw_date_ || date.is_valid();
  const std::optional<std::int64_t> number = cli::whole_number(text);
  if (!number || text.size() < 12 || !date.is_valid()) {
    return date;
  }
  // Some Unix milliseconds of 1976 look like YYYYMMDDhhmm, so the first row decides for the file.
  const bool is_unix_ms = date.day_first == number;
  if (!is_unix_ms_.has_value()) {
    is_unix_ms_ = is_unix_ms;
  }
  if (*is_unix_ms_) {
    return {number, number};
  }
  return is_unix_ms ? cli::DateReadings() : date;
}

std::optional<ParsedRow> RowParser::parse(const CsvRecord& record) {
  const std::vector<std::string>& fields = record.fields;
  if (record.line <= layout_.header_end || fields == layout_.header ||
      (fields.size() == 1 && fields[0].starts_with('#'))) {
    return std::nullopt;
  }
  ParsedRow row;
  Quote& quote = row.quote;
  quote.line = record.line;
  quote.last_line = record.last_line;
  quote.error = record.error;
  if (quote.error.empty() && !has_expected_width(fields)) {
    quote.error = fmt::format("expected {} fields separated by '{}', found {}", layout_.field_count,
                              layout_.separator, fields.size());
  }
  if (!quote.error.empty()) {
    return row;
  }
  quote.symbol = layout_.symbol ? fields[*layout_.symbol] : options_.symbol;
  quote.date = fields[layout_.date];
  quote.price = fields[layout_.price];
  row.date = parse_date(quote.date);
  row.price = cli::read_price(quote.price);
  if (!options_.decimal.empty()) {
    (options_.decimal == "comma" ? row.price.point : row.price.comma).clear();
  }
  if (quote.symbol.empty()) {
    quote.error = "the symbol is empty";
  } else if (quote.date.empty() || quote.price.empty()) {
    quote.error = quote.date.empty() ? "the date is empty" : "the price is empty";
  } else if (!row.date.is_valid()) {
    quote.has_unknown_date_format = true;
    quote.error = fmt::format("'{}' is not a valid date; correct it or set --date-format",
                              quote.date.substr(0, 64));
  } else if (!row.price.is_valid()) {
    quote.error = fmt::format("the price '{}' is not a decimal number", quote.price.substr(0, 64));
  } else if (const Result<cli::DateReadings> time = clock_.complete(row.date, fields); !time.ok()) {
    quote.error = time.error().message();
  } else {
    row.date = *time;
    learn(row);
  }
  return row;
}

void RowParser::learn(const ParsedRow& row) {
  if (!is_day_first_.has_value() && (!row.date.day_first || !row.date.month_first)) {
    is_day_first_ = row.date.day_first.has_value();
  }
  saw_point_ = saw_point_ || row.price.comma.empty();
  saw_comma_ = saw_comma_ || row.price.point.empty();
}

Status RowParser::check_unambiguous(const ParsedRow& row) const {
  const Quote& quote = row.quote;
  if (!quote.error.empty()) {
    return {};
  }
  if (row.date.needs_format) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the date '{}' in line {} is ambiguous; use --date-format with ymd, "
                             "dmy or mdy to set the order of year, month and day",
                             cli::escaped(quote.date), quote.line));
  }
  if (!is_day_first_.has_value() && row.date.day_first != row.date.month_first) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the date '{}' in line {} is ambiguous; use --date-format mdy if the "
                             "month comes first or --date-format dmy if the day does",
                             cli::escaped(quote.date), quote.line));
  }
  return check_decimal(row);
}

Status RowParser::check_decimal(const ParsedRow& row) const {
  const Quote& quote = row.quote;
  const cli::PriceReadings& price = row.price;
  if (!assumed_price_.empty() && (assumed_comma_ ? price.comma : price.point).empty()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the price '{}' in line {} implies a different decimal separator than "
                             "{}; use --decimal point or --decimal comma",
                             cli::escaped(quote.price), quote.line, assumed_price_));
  }
  // Between commas, only --decimal can turn 1.234 into 1234.
  const bool expects_point = layout_.separator == ',' && quote.price.find(',') == std::string::npos;
  if (!price.is_ambiguous() || (expects_point ? !saw_comma_ : saw_point_ != saw_comma_)) {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("the price '{}' in line {} is ambiguous; use --decimal point if it "
                           "means {} or --decimal comma if it means {}",
                           cli::escaped(quote.price), quote.line, price.point, price.comma));
}

Quote RowParser::resolve(ParsedRow row) {
  Quote quote = std::move(row.quote);
  quote.has_unknown_date_format = quote.has_unknown_date_format && !saw_date_;
  if (!quote.error.empty()) {
    return quote;
  }
  const bool is_day_first = is_day_first_.value_or(false);
  const std::optional<Timestamp> time = is_day_first ? row.date.day_first : row.date.month_first;
  const bool uses_comma = row.price.point.empty() || (saw_comma_ && !saw_point_);
  if (assumed_price_.empty() && row.price.is_ambiguous()) {
    assumed_comma_ = uses_comma;
    assumed_price_ = fmt::format("'{}' in line {}, which was read as {}", cli::escaped(quote.price),
                                 quote.line, uses_comma ? row.price.comma : row.price.point);
  }
  quote.time = time.value_or(0);
  quote.price = std::move(uses_comma ? row.price.comma : row.price.point);
  if (!time) {
    quote.error = fmt::format(
        "the date '{}' does not start with the {} as earlier dates do; correct it or set "
        "--date-format",
        quote.date, is_day_first ? "day" : "month");
  } else if (const Result<Price> price = parse_price(quote.price); !price.ok()) {
    quote.error = price.error().message();
  }
  return quote;
}

}  // namespace weir::averages
