#pragma once

#include <weir/runtime/result.h>

#include <string>
#include <string_view>

namespace weir::console {

// 192 unpredictable bits in hexadecimal. Errors: kIo.
Result<std::string> random_token();

// The content of the file without the white space at its end.
// Errors: kInvalidConfig if it cannot be read or is not fit for a token.
Result<std::string> read_token_file(const std::string& path);

// Takes the same time wherever the two differ.
bool is_same_token(std::string_view a, std::string_view b);

}  // namespace weir::console
