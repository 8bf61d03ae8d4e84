#pragma once

#include <weir/runtime/http_endpoint.h>
#include <weir/runtime/session_report.h>

namespace weir::internal {

// The query that a request for /sessions stands for.
SessionQuery session_query_of(const HttpRequest& request);

}  // namespace weir::internal
