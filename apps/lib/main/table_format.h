#pragma once

#include "apps/lib/cli/output.h"
#include "apps/lib/export/core/cell_text.h"
#include "apps/lib/export/files/declared_type.h"

#include <weir/export/value.h>

#include <cstddef>
#include <memory>
#include <string>

namespace weir::main_program {

// Keeps the rows of a ResultTable, and prints them once all columns are known.
class TableFormat {
 public:
  virtual ~TableFormat() = default;

  virtual void add_column(const std::string& name, const exporting::DeclaredType& type) = 0;
  virtual void begin_row() = 0;
  // A string without `json` is Weir's own text, such as a window's start. Errors: kInvalidRecord.
  virtual Status set(std::size_t column, const ExportValue& value) = 0;
  virtual Status end_row() = 0;
  virtual Status print(cli::Output& out) = 0;
};

// Bounds and errors: those of cli::SortedRows.
std::unique_ptr<TableFormat> make_csv_format(exporting::CsvText text_form);
// Bounds: 1 MiB of rows, and the rest in a temporary file. Errors: those of ParquetTable.
std::unique_ptr<TableFormat> make_parquet_format();

}  // namespace weir::main_program
