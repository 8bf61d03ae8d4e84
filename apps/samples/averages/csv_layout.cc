#include "apps/samples/averages/csv_layout.h"

#include "apps/lib/input/ascii.h"
#include "apps/lib/input/date_text.h"
#include "apps/lib/input/price_text.h"
#include "apps/lib/input/text/escape.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <span>
#include <utility>

namespace weir::averages {
namespace {

using Column = std::optional<std::size_t>;
using Row = std::vector<std::string>;

constexpr std::size_t kHeadRowsMax = 100;
constexpr std::size_t kHeadBytesMax = 1U << 20U;

// In order of preference, as column_key() returns them.
constexpr auto kSymbolNames = std::to_array<std::string_view>(
    {"symbol", "ticker", "tickersymbol", "stocksymbol", "sym", "stock", "instrument", "security",
     "isin", "wkn", "code", "asset", "pair", "name", "company", "companyname", "stockname"});
constexpr auto kDateNames =
    std::to_array<std::string_view>({"date", "datetime", "timestamp", "tradedate", "tradingdate",
                                     "observationdate", "datum", "fecha", "time"});
constexpr auto kTimeNames =
    std::to_array<std::string_view>({"time", "tradetime", "timeofday", "localtime", "timeutc",
                                     "utctime", "uhrzeit", "zeit", "heure", "hora"});
constexpr auto kPriceNames = std::to_array<std::string_view>(
    {"price", "close", "closelast", "closeprice", "closingprice", "last", "lastprice", "adjclose",
     "adjustedclose", "settle", "nav", "schlusskurs", "schluss", "kurs", "preis", "cours", "prix",
     "cierre", "precio"});

// "<CLOSE>", "Close*" and "Close (USD)" all become "close".
std::string column_key(std::string_view name) {
  std::string key = cli::lower_case(name.substr(0, name.find_first_of("([")));
  std::erase_if(key, [](char byte) {
    return (byte < 'a' || byte > 'z') && !cli::is_digit(byte) && byte != '%';
  });
  return key;
}

template <class Matches>
std::vector<std::size_t> columns_where(const Row& row, Matches matches) {
  std::vector<std::size_t> found;
  for (std::size_t i = 0; i < row.size(); ++i) {
    if (matches(row[i])) {
      found.push_back(i);
    }
  }
  return found;
}

// The columns that `chosen` selects or, without a choice, those with the best of the usual names.
std::vector<std::size_t> named_columns(const Row& header, const std::string& chosen,
                                       std::span<const std::string_view> usual) {
  if (!chosen.empty()) {
    auto found = columns_where(header, [&](const std::string& name) {
      return cli::lower_case(name) == cli::lower_case(chosen);
    });
    const auto number = static_cast<std::size_t>(cli::whole_number(chosen).value_or(0));
    return number >= 1 && number <= header.size() ? std::vector<std::size_t>{number - 1} : found;
  }
  for (const std::string_view key : usual) {
    auto found = columns_where(
        header, [key](const std::string& name) { return cli::lower_case(name) == key; });
    if (found.empty()) {
      found =
          columns_where(header, [key](const std::string& name) { return column_key(name) == key; });
    }
    if (!found.empty()) {
      return found;
    }
  }
  return {};
}

Column first_of(const std::vector<std::size_t>& columns) {
  return columns.empty() ? Column() : Column(columns.front());
}

Row without_empty_tail(Row row) {
  while (!row.empty() && row.back().empty()) {
    row.pop_back();
  }
  return row;
}

bool is_number(const std::string& field) {
  return cli::read_price(field).is_valid();
}

// Looks for the layout row by row, assuming one separator.
class LayoutSearch {
 public:
  LayoutSearch(const CsvOptions& options, Timestamp now) : options_(options), now_(now) {}

  std::optional<CsvLayout> take(const CsvRecord& record) {
    const Row& row = record.fields;
    if (!record.error.empty() || row.size() < 2) {
      return std::nullopt;
    }
    if (const Column date = date_column_of(row)) {
      return from_data(record, *date);
    }
    if (std::ranges::any_of(row, is_number) && named_columns(row, {}, kDateNames).empty()) {
      return std::nullopt;
    }
    headers_.push_back(record);
    const Column date = first_of(named_columns(row, options_.date_column, kDateNames));
    if (!date || !has_known_name(row)) {
      return std::nullopt;
    }
    return complete(record, row, *date, named_columns(row, options_.price_column, kPriceNames));
  }

  // Why rows that looked like a table were not accepted; empty if there were none.
  const std::string& problem() const { return problem_; }

 private:
  bool has_known_name(const Row& row) const {
    const auto has = [&row](const std::string& chosen, std::span<const std::string_view> usual) {
      return !named_columns(row, cli::whole_number(chosen) ? std::string() : chosen, usual).empty();
    };
    return has(options_.date_column, kDateNames) || has(options_.price_column, kPriceNames) ||
           has(options_.symbol_column, kSymbolNames);
  }

  // Dates that are plain numbers, such as 20260301, are the last choice: a volume looks the same.
  Column date_column_of(const Row& row) const {
    const auto dates = columns_where(row, [this](const std::string& field) {
      return read_quote_date(field, options_.date_format, now_).is_valid();
    });
    const auto spelled =
        std::ranges::find_if(dates, [&row](std::size_t i) { return !is_number(row[i]); });
    if (spelled != dates.end()) {
      return *spelled;
    }
    return !dates.empty() && dates.front() + 1 < row.size() ? first_of(dates) : Column();
  }

  // No header named both the date and the price, so the values in a row have to tell.
  std::optional<CsvLayout> from_data(const CsvRecord& record, std::size_t date) {
    const Row& row = record.fields;
    std::vector<std::size_t> numbers = columns_where(row, is_number);
    std::erase(numbers, date);
    if (numbers.empty()) {
      return std::nullopt;
    }
    const auto header = std::ranges::find_if(headers_, [&](const CsvRecord& candidate) {
      return candidate.fields.size() == row.size() && has_known_name(candidate.fields);
    });
    const bool has_header = header != headers_.end();
    const Row names = has_header ? header->fields : Row(row.size());
    Row others = names;
    others[date].clear();
    std::vector<std::size_t> prices = named_columns(others, options_.price_column, kPriceNames);
    const std::size_t width = without_empty_tail(row).size();
    const bool is_plain = width <= 3 && date + 2 == width && numbers.back() == date + 1;
    if (prices.empty() && options_.price_column.empty()) {
      if (is_plain && !has_header) {
        prices.push_back(date + 1);
      } else if (has_header && without_empty_tail(names).size() <= 3) {
        prices = numbers;
      }
    }
    const Column chosen_date = first_of(named_columns(names, options_.date_column, {}));
    auto layout =
        complete(has_header ? *header : record, names, chosen_date.value_or(date), prices);
    if (!layout) {
      return layout;
    }
    layout->header_end = has_header ? headers_.back().last_line : 0;
    if (!layout->symbol && options_.symbol.empty() && date == 1 && layout->price != 0 &&
        (is_plain || !is_number(row[0]))) {
      layout->symbol = 0;
    }
    return layout;
  }

  std::optional<CsvLayout> complete(const CsvRecord& record, const Row& names, std::size_t date,
                                    const std::vector<std::size_t>& prices) {
    const Column symbol = first_of(named_columns(names, options_.symbol_column, kSymbolNames));
    if (prices.empty() || prices[0] == date ||
        (prices.size() > 1 && cli::lower_case(names[prices[0]]) != "price")) {
      return fail(record, "price", options_.price_column);
    }
    if (!symbol && !options_.symbol_column.empty()) {
      return fail(record, "symbol", options_.symbol_column);
    }
    if (!options_.date_column.empty() && named_columns(names, options_.date_column, {}).empty()) {
      return fail(record, "date", options_.date_column);
    }
    Row others = names;
    others[date].clear();
    const Column time = options_.time_column == kNoTimeColumn
                            ? Column()
                            : first_of(named_columns(others, options_.time_column, kTimeNames));
    if (!time && !options_.time_column.empty() && options_.time_column != kNoTimeColumn) {
      return fail(record, "time", options_.time_column);
    }
    return CsvLayout{.symbol = symbol,
                     .date = date,
                     .price = prices[0],
                     .field_count = names.size(),
                     .header = without_empty_tail(names),
                     .header_end = record.last_line,
                     .time = time == prices[0] ? Column() : time};
  }

  std::nullopt_t fail(const CsvRecord& record, std::string_view role, const std::string& chosen) {
    if (problem_.empty()) {
      problem_ = fmt::format(
          "{} in line {} ({}); select it by name or number with --{}-column",
          chosen.empty() ? fmt::format("cannot tell which column is the {}", role)
                         : fmt::format("cannot find the {} column '{}'", role, chosen),
          record.line, fmt::format("{}", fmt::join(record.fields, ", ")).substr(0, 300), role);
    }
    return std::nullopt;
  }

  const CsvOptions& options_;
  const Timestamp now_;
  std::vector<CsvRecord> headers_;  // rows without values
  std::string problem_;
};

}  // namespace

Result<std::optional<CsvLayout>> detect_layout(std::string_view head, TextEnd end,
                                               const CsvOptions& options, Timestamp now) {
  std::optional<CsvLayout> best;
  std::uint64_t best_line = UINT64_MAX;
  std::string problem;
  std::size_t rows_min = kHeadRowsMax;
  for (const char separator : {',', ';', '\t', '|'}) {
    CsvReader reader(separator);
    reader.append(head, end);
    LayoutSearch search(options, now);
    std::size_t rows = 0;
    for (auto record = reader.next(); record && record->line < best_line && rows < kHeadRowsMax;
         record = reader.next(), ++rows) {
      if (std::optional<CsvLayout> layout = search.take(*record)) {
        layout->separator = separator;
        best = std::move(layout);
        best_line = record->line;
      }
    }
    rows_min = std::min(rows_min, rows);
    problem = problem.empty() ? search.problem() : problem;
  }
  if (best || (end == TextEnd::kOpen && rows_min < kHeadRowsMax && head.size() < kHeadBytesMax)) {
    return best;
  }
  if (!problem.empty()) {
    return Error(Errc::kInvalidArgument, cli::escaped(problem));
  }
  return std::optional(CsvLayout{});
}

cli::DateReadings read_quote_date(const std::string& text, const std::string& format,
                                  Timestamp now) {
  const std::string_view zone_name = format.contains('%') ? "" : cli::trailing_zone_name(text);
  if (zone_name.empty()) {
    return cli::read_date(text, format, now);
  }
  const std::string rest = text.substr(0, text.size() - zone_name.size() - 1);
  cli::DateReadings date = cli::read_date(rest, format, now);
  date.zone_name = cli::states_time_zone(rest, format) ? "" : zone_name;
  return date;
}

std::string header_line(const CsvLayout& layout) {
  if (layout.header.empty()) {
    return {};
  }
  Row names = layout.header;
  names.resize(layout.field_count);
  std::string line;
  for (const std::string& name : names) {
    line += '"';
    for (const char byte : name) {
      line.append(byte == '"' ? 2U : 1U, byte);
    }
    line += '"';
    line += layout.separator;
  }
  line.back() = '\n';
  return line;
}

std::optional<CsvLayout> inherit_layout(const std::string& header, std::string_view head,
                                        TextEnd end, const CsvOptions& options, Timestamp now) {
  if (header.empty()) {
    return std::nullopt;
  }
  const auto detected = detect_layout(header + std::string(head), end, options, now);
  std::optional<CsvLayout> layout = detected.ok() ? *detected : std::nullopt;
  if (!layout || header_line(*layout) != header) {
    return std::nullopt;
  }
  layout->header_end = 0;
  const auto is_date = [&](const std::string& field) {
    return read_quote_date(field, options.date_format, now).is_valid();
  };
  CsvReader reader(layout->separator);
  reader.append(head, end);
  while (const std::optional<CsvRecord> record = reader.next()) {
    const Row& row = record->fields;
    if (row.size() >= std::max(layout->header.size(), layout->date + 1) &&
        without_empty_tail(row).size() <= layout->field_count && is_date(row[layout->date])) {
      return layout;
    }
    if (row.size() > 1 && std::ranges::none_of(row, is_number) &&
        std::ranges::none_of(row, is_date)) {
      break;  // a header, even if its names are unknown
    }
  }
  return std::nullopt;
}

}  // namespace weir::averages
