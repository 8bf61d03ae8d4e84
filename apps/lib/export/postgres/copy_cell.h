#pragma once

#include "apps/lib/export/postgres/table.h"

#include <weir/export/destination.h>

#include <string>

namespace weir::exporting {

// How JSON holds the content of a bytea column.
enum class BytesForm : std::uint8_t { kText, kBase64, kHexObject };

// What a record has for one column.
struct Cell {
  const ExportValue* value = nullptr;  // null if the record has nothing
  BytesForm bytes_form = BytesForm::kText;
};

enum class Rounding : std::uint8_t { kReject, kAllow };

// Appends a value in the text format of COPY. Errors: kInvalidRecord; part of it may have been
// appended.
Status append_copy_cell(const Column& column, const Cell& cell, Rounding rounding,
                        std::string& out);

}  // namespace weir::exporting
