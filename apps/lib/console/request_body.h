#pragma once

#include "apps/lib/report/json.h"

#include <weir/runtime/http_endpoint.h>

namespace weir::console {

// Whether the Content-Type is application/json, which a page of another origin cannot send without
// the permission of a CORS preflight.
bool has_json_body(const HttpRequest& request);

// Errors: kInvalidArgument if it is not a JSON object, is nested too deeply or has too many members.
Result<report::Json> parse_body(const std::string& text);

}  // namespace weir::console
