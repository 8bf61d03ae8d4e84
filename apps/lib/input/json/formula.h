#pragma once

#include <string_view>

namespace weir::exporting {

// Whether a spreadsheet could run this text, so that Weir's CSV has an apostrophe in front of it.
bool looks_like_formula(std::string_view text);

}  // namespace weir::exporting
