#pragma once

#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/result.h>

#include <optional>
#include <string>
#include <string_view>

// Bearer tokens (RFC 6750).

namespace weir::internal {

// The content of the file without the white space at its end.
// Errors: kInvalidConfig if it cannot be read or is not fit for a token.
Result<std::string> read_token_file(const std::string& path);

// Takes the same time wherever the two differ.
bool is_same_token(std::string_view a, std::string_view b);

// The token in the Authorization header. It points into `request`.
std::optional<std::string_view> bearer_token(const HttpRequest& request);

}  // namespace weir::internal
