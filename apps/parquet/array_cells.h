#pragma once

#include "apps/lib/input/parquet/cell.h"

#include <arrow/type_fwd.h>
#include <cstdint>
#include <functional>
#include <span>

namespace weir::parquet {

// What the Parquet schema says about a leaf column, beyond its type in Arrow.
struct LeafTraits {
  bool is_utc = false;
  bool is_uuid = false;
  bool is_json = false;
  bool is_opaque = false;  // within a nested value, its bytes are never shown as text
};

// Returns the value at an index. Its text is valid until the next call.
using CellSource = std::function<Cell(std::int64_t index)>;

// The array outlives the result. It removes those of `leaves` that belong to the array.
// Throws std::runtime_error for a type that has no cell.
CellSource cells_of(const arrow::Array& array, std::span<const LeafTraits>& leaves);

}  // namespace weir::parquet
