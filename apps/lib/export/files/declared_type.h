#pragma once

#include "apps/lib/input/parquet/column_type.h"

#include <weir/export/destination.h>
#include <weir/state/internal/type_layout.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace weir::exporting {

// What a schema or a C++ type says about the values of a Parquet column.
struct DeclaredType {
  static DeclaredType of(const SchemaField& field, std::optional<SchemaFormat> format);
  static DeclaredType of(const state::TypeLayout& layout);
  // Of the member with that name in a struct; for any other type, of the type itself.
  static DeclaredType of_member(const state::TypeLayout& layout, std::string_view name);

  // The types that its column can have, the best first.
  std::vector<parquet::ColumnType> candidates() const;
  // Undoes the spelling that the type has in JSON. The cell refers to `value` or to `buffer`.
  parquet::Cell cell_of(const ExportValue& value, std::string& buffer) const;

  parquet::ColumnType type = {};  // kNull if nothing is declared
  bool is_base64 = false;
  // The seconds that a time in digits counts, as a fraction.
  std::int64_t numerator = 0;
  std::int64_t denominator = 0;
};

}  // namespace weir::exporting
