#pragma once

#include "apps/lib/input/csv_converter.h"
#include "apps/lib/input/raw_rows.h"
#include "apps/lib/input/text/input_file.h"
#include "apps/lib/input/text/text_decoder.h"

#include <optional>
#include <string>

namespace weir::cli {

// Reads CSV as people save it.
//
// Bounds: the first kHeadBytes decide the layout and the types, or fewer if a pipe pauses.
class CsvInput {
 public:
  static constexpr std::size_t kHeadBytes = 1U << 20U;

  using Options = CsvConverter::Options;

  // The arguments outlive it.
  CsvInput(InputFile& input, const Options& options, Notices& notices);

  // Reads the head. Errors: kInvalidArgument if a column is missing, or if the head is ambiguous or
  // in another encoding; the input's. All name the file or the line.
  Status open();
  // Returns nullopt at the end. Errors: the input's.
  Result<std::optional<CsvRow>> next();
  // Instead of next(), for copies of the converter: adds rows until there is no room or no more.
  Status fill(RawRows& rows);
  const CsvConverter& converter() const { return converter_; }
  const CsvDialect& dialect() const { return reader_.dialect(); }

 private:
  Result<CsvHead> read_head(std::string& text);
  Result<std::string_view> read_text();

  InputFile& input_;
  const Options& options_;
  TextDecoder decoder_;
  TextEnd end_ = TextEnd::kOpen;
  CsvReader reader_{','};
  CsvConverter converter_;
};

}  // namespace weir::cli
