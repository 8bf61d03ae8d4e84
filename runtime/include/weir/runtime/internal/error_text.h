#pragma once

#include <weir/runtime/result.h>

#include <string>
#include <string_view>

// How people are shown an error that need not come from the log: that of a user's function, a local
// file or another service. Headers, metrics and JSON members keep errc_name().

namespace weir::internal {

// As errc_name(), but no name suggests a broker or its protocol.
std::string_view plain_errc_name(Errc code);
// As Error::to_string(), with that name.
std::string plain_error_text(const Error& error);
// The same for a result of Error::to_string(). Other text is returned unchanged.
std::string plain_error_text(std::string_view text);

}  // namespace weir::internal
