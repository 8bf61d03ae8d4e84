#pragma once

#include "apps/lib/input/text/text_decoder.h"
#include "apps/samples/averages/row_parser.h"

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace weir::averages {

// Turns the bytes of one price file into quotes, in order. A row with an ambiguous date or price
// is held back, with its neighbours, until a later row settles the meaning.
//
// Threading: confined to its owner.
// Bounds:    an ambiguity that lasts for kHeldBytesMax of input is an error.
class QuoteReader {
 public:
  static constexpr std::size_t kHeldBytesMax = 4U << 20U;

  struct Listener {
    std::function<Status(const Quote&)> quote;       // invalid rows too; an error ends read()
    std::function<void(const std::string&)> notice;  // a choice that the user should know about
  };
  // `file_symbol` applies if neither the file nor the options have a symbol; it may be empty.
  QuoteReader(CsvOptions options, std::string file_symbol, Timestamp now, Listener listener);

  // Offers the header() of the previous file, in case this one has none. Call it before read().
  void inherit(std::string header) { header_ = std::move(header); }
  // The header line that applies to the rows; empty if there is none.
  const std::string& header() const { return header_; }

  // Requires: `bytes` is empty exactly if the text has ended.
  // Errors: kInvalidArgument (the format is unknown or ambiguous), the listener's.
  Status read(std::string_view bytes, TextEnd end);
  // The error that the rows which are held back would cause if the text ended here.
  Status check_decided() const;
  // While the layout is unknown: the complete rows that are invalid as "symbol,date,price".
  std::vector<ParsedRow> unrecognized_rows() const;
  std::optional<std::uint64_t> blocked_line() const { return csv_.blocked_line(); }

 private:
  Result<std::optional<CsvLayout>> find_layout(TextEnd end) const;
  Status start(const CsvLayout& layout);

  CsvOptions options_;
  const std::string file_symbol_;
  const Timestamp now_;
  const Listener listener_;
  cli::TextDecoder decoder_;
  std::string head_;  // the text so far, until the layout is known
  std::string header_;
  CsvReader csv_{','};
  std::optional<RowParser> parser_;
  std::vector<ParsedRow> held_;
  std::size_t held_bytes_ = 0;
};

}  // namespace weir::averages
