#pragma once

#include "apps/lib/registry/log_registry.h"

#include <weir/log/http_access.h>
#include <weir/runtime/http_endpoint.h>

#include <string>
#include <vector>

namespace weir::registry {

// The routes of the REST API. Both arguments outlive them.
std::vector<HttpRoute> rest_routes(LogRegistry& registry, log::HttpAccess& access);

// `code` is an HTTP status, or one followed by two more digits, such as 40401.
HttpAnswer rest_error(int code, const std::string& message);

}  // namespace weir::registry
