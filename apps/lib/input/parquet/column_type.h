#pragma once

#include "apps/lib/input/parquet/cell.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace weir::parquet {

// The type of a column that Weir writes.
struct ColumnType {
  enum class Kind : std::uint8_t {
    kNull,  // the column has had no value
    kBoolean,
    kInt64,
    kDouble,
    kExactDouble,  // the same, but it takes no number that it would round
    kDecimal,
    kString,
    kBinary,
    kJson,
    kDate,
    kTime,
    kTimestamp,
    kLocalTimestamp,
  };

  // The reverse of name(); nullopt for other text.
  static std::optional<ColumnType> parse(std::string_view name);
  // Such as "int64", "timestamp(0,6)" or "decimal(38,2)". Exports store it.
  std::string name() const;

  Kind kind = Kind::kNull;
  int precision = 0;  // of a decimal, up to 76
  int scale = 0;      // the places of a decimal, or of a time's seconds: 3, 6 or 9
};

// The value that a column of this type stores for a cell of the kinds kText, kBytes and kJson, or
// nullopt if it would change. A decimal becomes the text of its digits without the point, which
// `buffer` holds, like any other new text. Each time becomes a number.
std::optional<Cell> stored_value(const ColumnType& type, const Cell& value, std::string& buffer);

}  // namespace weir::parquet
