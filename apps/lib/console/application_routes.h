#pragma once

#include "apps/lib/console/request.h"
#include "apps/lib/report/application_survey.h"

namespace weir::console {

// Both are valid during the request.
report::ApplicationCache& application_cache(const Request& request);
report::ApplicationReader application_reader(const Request& request);

}  // namespace weir::console
