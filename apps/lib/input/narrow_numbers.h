#pragma once

#include "apps/lib/input/notices.h"

#include <weir/runtime/result.h>

#include <optional>
#include <string>
#include <string_view>

// The rules for decimals and characters, which CSV and JSON share.

namespace weir::cli {

// False if fit_to_scale() would return `text` unchanged.
bool may_exceed_scale(std::string_view text, int scale);
// Rounds the digits of a JSON number to `scale` places, by a `mode` of FileFormat::round. Other text
// is unchanged. Errors: kInvalidRecord if the value would change and `mode` is empty.
Result<std::string> fit_to_scale(std::string_view text, int scale, std::string_view mode);

// The JSON for the text of a char: a character, even a digit, or else its code, as Weir prints it.
// Returns nullopt for any other text.
std::optional<CellValue> character_value(std::string_view text);

}  // namespace weir::cli
