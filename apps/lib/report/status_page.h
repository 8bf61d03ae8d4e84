#pragma once

#include <weir/runtime/http_endpoint.h>

#include <cstddef>
#include <string>

namespace weir::report {

// The token of the status pages, from the file that the environment variable WEIR_HTTP_TOKEN_FILE
// names. It is empty without that variable. Errors: kInvalidConfig.
Result<std::string> read_http_token();

// Asks an instance for one of its status pages, with the token of read_http_token().
// Errors: those of http_get(); kUnauthorized if the instance does not show the page to this process.
// None quotes the answer.
Result<HttpAnswer> get_status_page(const std::string& address, const std::string& target,
                                   Duration timeout, std::size_t bytes_max = 64U << 20U);

}  // namespace weir::report
