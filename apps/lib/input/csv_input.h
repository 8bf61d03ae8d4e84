#pragma once

#include "apps/lib/input/column_sums.h"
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
  // For speed: a row of totals is then recognized by the sums of that many rows.
  void limit_summed_rows(std::uint64_t rows_max) { sums_.limit_rows(rows_max); }
  // Returns nullopt at the end. Errors: kInvalidArgument for a row of totals; the input's.
  Result<std::optional<CsvRow>> next();
  // Instead of next(), for copies of the converter: adds rows until there is no room or no more.
  Status fill(RawRows& rows);
  const CsvConverter& converter() const { return converter_; }
  const CsvDialect& dialect() const { return reader_.dialect(); }

 private:
  Result<CsvHead> read_head(std::string& text);
  Result<std::string_view> read_text();
  Result<const CsvRecordView*> unless_totals(const CsvRecordView* record);
  Status add_checked(const CsvRecordView* record, const CsvReader::Line* line, RawRows& rows);

  InputFile& input_;
  const Options& options_;
  const Notices& notices_;
  TextDecoder decoder_;
  TextEnd end_ = TextEnd::kOpen;
  CsvReader reader_{','};
  CsvConverter converter_;
  ColumnSums sums_;
  // A row that looks like totals, while the text after it is read.
  CsvRecord held_;
  CsvRecordView held_view_;
};

}  // namespace weir::cli
