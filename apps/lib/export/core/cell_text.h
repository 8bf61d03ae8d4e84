#pragma once

#include <weir/runtime/result.h>
#include <weir/runtime/types.h>

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace weir::exporting {

// The columns that precede a value's members, without their prefix.
inline constexpr std::array<std::string_view, 4> kMetadataColumns = {"key", "partition", "offset",
                                                                     "timestamp"};

// What a spreadsheet makes of a text.
enum class CsvText {
  kGuarded,      // it runs no formula, because an apostrophe precedes it
  kPlain,        // anything; the cell has only quotation marks
  kSpreadsheet,  // it also makes no number, date or boolean, because the cell is ="00501"
};

// A CSV cell. Empty text is quoted, which distinguishes it from null.
void append_csv_text(std::string_view text, std::string& out, CsvText form = CsvText::kGuarded);
void append_integer(std::int64_t value, std::string& out);
// 2026-03-01T09:00:00.000Z. The year has more digits if necessary. Requires: time >= 0.
void append_iso_time(Timestamp time, std::string& out);

// kInvalidRecord with the column's name, which is shortened and escaped.
Error column_error(std::string_view column, std::string_view problem);
// For a member that is named like one of kMetadataColumns.
Error metadata_name_error(std::string_view column);

}  // namespace weir::exporting
