#pragma once

#include "apps/lib/input/csv_reader.h"

#include <weir/main/file_format.h>

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace weir::cli {

// The table at the start of a CSV file.
struct CsvHead {
  CsvDialect dialect;
  bool has_row_names = false;      // as in R, each row starts with a field that the header lacks
  CsvRecord header;                // without fields if the file is empty
  std::vector<CsvRecord> skipped;  // titles and notes above the header
  std::vector<CsvRecord> rows;     // at most 131,072
};

struct CsvHeadOptions {
  const FileFormat& format;
  std::size_t record_bytes_max = CsvReader::kRecordBytesMax;
  // Whether a schema or an option has this name for a column.
  std::function<bool(const std::string&)> is_known_name;
};

CsvHead read_csv_head(std::string_view text, TextEnd end, const CsvHeadOptions& options);

// Whether a row is the fence of a Markdown code block.
template <class Text>
bool is_code_fence(const BasicCsvRecord<Text>& row) {
  return row.fields.size() == 1 && row.fields.front().starts_with("```");
}
// Whether a cell is a number or a date, which the name of a column rarely is.
bool looks_like_value(const std::string& cell);

}  // namespace weir::cli
