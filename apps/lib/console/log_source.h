#pragma once

#include "apps/lib/console/request.h"
#include "apps/lib/report/log_access.h"

namespace weir::report {
class LogReporter;
}

namespace weir::console {

// All are valid during the request.
report::LogAccess log_access_of(const Request& request);
report::LogReporter& reporter_of(const Request& request);
report::Visibility visibility_of(const Request& request);
log::LogSurvey& survey_of(const Request& request);

}  // namespace weir::console
