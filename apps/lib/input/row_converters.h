#pragma once

#include "apps/lib/input/csv_input.h"
#include "apps/lib/input/parquet_input.h"
#include "apps/lib/input/row_pipeline.h"

#include <weir/state/internal/type_layout.h>

#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace weir::cli {

// The type of a topic's values, as far as it decides how a file is read. Borrows the layout.
struct ValueType {
  static ValueType of(const std::string& layout);

  const std::string& layout;
  bool is_text = false;
  bool is_json = false;
  bool is_object = false;
  state::TypeLayout document = {};  // without a name unless the type is described
  std::optional<int> scale = {};    // if the type is a decimal
};

// How the rows of one file become values. It outlives the converters, like their Notices.
struct Conversion {
  ValueType type;
  const FileFormat& format;
  TimeSpelling times;
  std::vector<std::string> schema_times;  // the timestamp fields of a Protobuf or Avro record
};

std::unique_ptr<RowConverter> make_line_converter(const Conversion& how, Notices& notices);
// Requires: `input` is open.
std::unique_ptr<RowConverter> make_csv_converter(const Conversion& how, const CsvInput& input,
                                                 Notices& notices);
// Requires: `input` is open.
std::unique_ptr<RowConverter> make_parquet_converter(const Conversion& how,
                                                     const ParquetInput& input, Notices& notices);

}  // namespace weir::cli
