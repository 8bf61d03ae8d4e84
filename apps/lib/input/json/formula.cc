#include "apps/lib/input/json/formula.h"

#include "apps/lib/input/json/json_splitter.h"

#include <algorithm>

namespace weir::exporting {

// Leading apostrophes are passed over so that a reader can remove the one that is added.
bool looks_like_formula(std::string_view text) {
  if (json_number_size(text) == text.size()) {
    return false;
  }
  text.remove_prefix(std::min(text.find_first_not_of("' "), text.size()));
  // The last four are the full-width forms, which spreadsheets accept in East Asian locales.
  constexpr std::string_view kStarts[] = {"=",  "+",      "-",      "@",      "\t",    "\r",
                                          "\n", "\uFF1D", "\uFF0B", "\uFF0D", "\uFF20"};
  return std::ranges::any_of(kStarts, [&](std::string_view one) { return text.starts_with(one); });
}

}  // namespace weir::exporting
