#include "apps/samples/averages/quote_reader.h"

#include "apps/lib/input/ascii.h"

#include <fmt/format.h>

#include <utility>

namespace weir::averages {

QuoteReader::QuoteReader(CsvOptions options, std::string file_symbol, Timestamp now,
                         Listener listener)
    : options_(std::move(options)),
      file_symbol_(std::move(file_symbol)),
      now_(now),
      listener_(std::move(listener)),
      decoder_(options_.encoding) {}

Result<std::optional<CsvLayout>> QuoteReader::find_layout(TextEnd end) const {
  if (std::optional<CsvLayout> layout = inherit_layout(header_, head_, end, options_, now_)) {
    return layout;
  }
  return detect_layout(head_, end, options_, now_);
}

Status QuoteReader::start(const CsvLayout& layout) {
  if (layout.symbol && !layout.header.empty() && !options_.symbol.empty()) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("column {} already contains symbols; omit --symbol, which is for "
                             "files without a symbol column",
                             *layout.symbol + 1));
  }
  if (!layout.symbol && options_.symbol.empty()) {
    if (file_symbol_.empty()) {
      return Error(Errc::kInvalidArgument,
                   "found no symbol column; use --symbol NAME or --symbol-column COLUMN");
    }
    options_.symbol = file_symbol_;
    listener_.notice(fmt::format(
        "using the file name '{}' as the symbol (see --symbol and --symbol-column)", file_symbol_));
  }
  if (options_.price_column.empty() && layout.price < layout.header.size() &&
      cli::lower_case(layout.header[layout.price]) != "price") {
    listener_.notice(fmt::format("using column '{}' as the price (see --price-column)",
                                 layout.header[layout.price]));
  }
  // An empty file says nothing about the columns of the next.
  if (!head_.empty()) {
    header_ = header_line(layout);
  }
  csv_ = CsvReader(layout.separator);
  parser_.emplace(layout, options_, now_);
  return {};
}

Status QuoteReader::check_decided() const {
  if (!parser_) {
    return find_layout(TextEnd::kCut).status();
  }
  for (const ParsedRow& row : held_) {
    WEIR_TRY(parser_->check_unambiguous(row));
  }
  return {};
}

std::vector<ParsedRow> QuoteReader::unrecognized_rows() const {
  std::vector<ParsedRow> rows;
  if (parser_) {
    return rows;
  }
  const CsvLayout layout;
  RowParser parser(layout, options_, now_);
  CsvReader csv(layout.separator);
  csv.append(head_, TextEnd::kOpen);
  while (const std::optional<CsvRecord> record = csv.next()) {
    if (std::optional<ParsedRow> row = parser.parse(*record); row && !row->quote.error.empty()) {
      rows.push_back(std::move(*row));
    }
  }
  return rows;
}

Status QuoteReader::read(std::string_view bytes, TextEnd end) {
  WEIR_TRY_ASSIGN(std::string_view text, decoder_.decode(bytes));
  if (!parser_) {
    head_ += text;
    WEIR_TRY_ASSIGN(const std::optional<CsvLayout> layout, find_layout(end));
    if (!layout) {
      return {};
    }
    WEIR_TRY(start(*layout));
    text = head_;
  }
  csv_.append(text, end);
  held_bytes_ += text.size();
  while (const std::optional<CsvRecord> record = csv_.next()) {
    if (std::optional<ParsedRow> row = parser_->parse(*record)) {
      held_.push_back(std::move(*row));
    }
  }
  if (Status decided = check_decided(); !decided.ok()) {
    return end == TextEnd::kOpen && held_bytes_ < kHeldBytesMax ? Status() : decided;
  }
  for (ParsedRow& row : held_) {
    WEIR_TRY(listener_.quote(parser_->resolve(std::move(row))));
  }
  held_.clear();
  held_bytes_ = 0;
  return {};
}

}  // namespace weir::averages
