#pragma once

#include "apps/lib/input/parquet/cell.h"
#include "apps/lib/input/parquet/converter_process.h"
#include "apps/lib/input/raw_rows.h"
#include "apps/lib/input/schema_layout.h"
#include "apps/lib/input/text/input_file.h"

#include <weir/main/file_format.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace weir::cli {

// Whether the option, the extension or the first bytes say so. Errors: the input's.
Result<bool> is_parquet(InputFile& file, const std::string& path, const FileFormat& format);

// Reads the rows of a Parquet file in their order, as cells. A folder on its path with a name such as
// "year=2026" is one more column.
//
// Bounds: those of Channel. A pipe or a compressed file is first copied to a temporary file.
// Threading: confined to its owner. After open(), any thread may call the const functions.
class ParquetInput {
 public:
  // Without `wanted` fields, all columns are read. `input` outlives it.
  ParquetInput(InputFile& input, std::string path, SchemaLayout wanted, const FileFormat& format)
      : input_(input),
        path_(std::move(path)),
        wanted_(std::move(wanted)),
        has_zone_(!format.time_zone.empty()) {}

  // Errors: kInvalidRecord, also if a column is missing; kIo; those of ConverterProcess.
  Status open();
  // Returns nullopt at the end, or once the input is stopped. The row is valid until the next call.
  // Errors: kInvalidRecord.
  Result<std::optional<std::string_view>> next();
  // The number of that row, from 1.
  std::uint64_t row() const { return row_; }
  // Adds the next rows until there is no room or no more.
  Status fill(RawRows& rows);

  // For each cell of a row: the name of its field, or else of its column.
  const std::vector<std::string>& names() const { return names_; }
  // Replaces `json` by an object with those names.
  void to_json(std::string_view row, std::string& json) const;

 private:
  struct Column {
    std::string name;
    std::optional<std::string> constant = {};  // the cell of a folder
  };

  using Chosen = std::vector<std::pair<const Column*, const SchemaField*>>;

  Result<int> descriptor();
  Status choose(const std::vector<Column>& columns);
  Status request(const Chosen& chosen, const std::vector<Column>& columns);
  Error failure(const Error& error) const;

  InputFile& input_;
  const std::string path_;
  const SchemaLayout wanted_;
  const bool has_zone_;
  parquet::TemporaryFile copy_{nullptr, std::fclose};
  std::unique_ptr<parquet::ConverterProcess> converter_;  // null after the end
  std::vector<std::string> names_;
  std::vector<std::string> labels_;  // what precedes each value in JSON
  std::vector<bool> is_base64_;
  std::string constants_;  // the cells after those of the file
  std::string joined_;
  std::uint64_t row_ = 0;
  std::uint64_t row_count_ = 0;
};

}  // namespace weir::cli
