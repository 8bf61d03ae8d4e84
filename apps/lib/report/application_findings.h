#pragma once

#include "apps/lib/report/application_status.h"
#include "apps/lib/report/finding.h"

#include <vector>

namespace weir::report {

// What needs attention in one application: a failure, a blocked thread, stuck or quarantined
// sessions, a waiting task, a window that is held open, and dropped records. Each kind is reported
// once for the application, or once for each session group. `now` is the wall-clock time.
std::vector<Finding> application_findings(const ApplicationStatus& status, Timestamp now);

}  // namespace weir::report
