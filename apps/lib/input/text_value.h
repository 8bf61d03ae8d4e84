#pragma once

#include <weir/runtime/result.h>

#include <string>
#include <string_view>

namespace weir::cli {

// Whether a type with this layout is text or a number.
bool has_text_form(std::string_view layout);

// Serializes a key or value that a file gives as text. Errors: kInvalidRecord.
Result<std::string> bytes_of_text(std::string_view layout, std::string_view text);

}  // namespace weir::cli
