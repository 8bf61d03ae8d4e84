#pragma once

#include "apps/lib/export/postgres/table.h"

#include <string_view>

namespace weir::exporting {

// Whether the server would accept `text` for the column but store a rounded or truncated value.
// Requires: text for a date or timestamp starts with YYYY-MM-DD.
bool would_round(const Column& column, std::string_view text);

}  // namespace weir::exporting
