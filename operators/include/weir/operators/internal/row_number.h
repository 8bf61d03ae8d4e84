#pragma once

#include <weir/runtime/record.h>

#include <cstdint>

// The header with which a loader keeps the order of a file's rows that have the same event time
// (docs/internals/formats/repartition.md).

namespace weir::internal {

// `number` counts the earlier rows with that time. Requires: headers is empty, and number > 0.
void add_row_number(std::uint32_t number, Headers& headers);
// For a writer that counts all its rows. A stamp has room for only some eight million numbers.
inline std::uint32_t wrapped_row_number(std::uint64_t count) {
  return static_cast<std::uint32_t>(count % 8'000'000) + 1;
}
// Removes the header. Returns 0 if there is none.
std::uint32_t take_row_number(HeadersView& headers);

}  // namespace weir::internal
