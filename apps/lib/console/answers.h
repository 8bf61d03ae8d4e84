#pragma once

#include "apps/lib/report/json.h"

#include <weir/runtime/http_endpoint.h>

#include <string>

namespace weir::console {

HttpAnswer json_answer(int status, const report::Json& body);
// {"error": message, "code": name}, with the status that belongs to the code.
HttpAnswer error_answer(const Error& error);
// The same for a request that is refused before it reaches a route.
HttpAnswer refusal_answer(int status, const std::string& message);

}  // namespace weir::console
