#pragma once

#include <weir/console/console.h>
#include <weir/log/http_access.h>

namespace weir::console {

// The address, TLS, allowed hosts and security headers of a console. `access` may be null.
// Errors: kInvalidArgument; kInvalidConfig, also for plaintext on an address other than loopback.
Result<HttpEndpointOptions> make_endpoint_options(const ConsoleOptions& options,
                                                  const log::HttpAccess* access);

bool is_loopback(const HttpEndpointOptions& http);

}  // namespace weir::console
