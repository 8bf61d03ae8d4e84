#pragma once

#include "apps/lib/export/postgres/table.h"

#include <weir/export/destination.h>

#include <optional>
#include <string>

namespace weir::exporting {

// What a JSON string or object stands for.
enum class CellForm : std::uint8_t {
  kText,
  kBase64,
  kBits,       // a bit string, whose bytes start with the least significant
  kHexObject,  // for an array: its elements can be Avro's bytes
  kTicks,      // a time in ISO 8601, whose fractional digits give the unit of its number
};

// What a record has for one column.
struct Cell {
  const ExportValue* value = nullptr;  // null if the record has nothing
  CellForm form = CellForm::kText;
};

enum class Rounding : std::uint8_t { kReject, kAllow };

// The time of a number without a unit, if it is plausible as milliseconds: from March 1973 to the
// end of 2099, which as microseconds are the first seven weeks of 1970. Later times count only if
// they look like a stand-in for "never": in the year 9999, or at the turn of a year. A
// number that is also a time in digits, YYYYMMDDhhmm, does not count.
std::optional<Timestamp> as_milliseconds(std::string_view text);

// Appends a value in the text format of COPY. Errors: kInvalidRecord; part of it may have been
// appended.
Status append_copy_cell(const Column& column, const Cell& cell, Rounding rounding,
                        std::string& out);

}  // namespace weir::exporting
