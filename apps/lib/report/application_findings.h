#pragma once

#include "apps/lib/report/application_status.h"
#include "apps/lib/report/finding.h"

#include <optional>
#include <set>
#include <string>
#include <vector>

namespace weir::report {

// Why an application does not process its input: it has failed, does not respond, has timed out, or
// does not commit. `now` is the wall-clock time.
std::optional<Finding> interruption_of(const ApplicationStatus& status, Timestamp now);

// What needs attention in one application: an interruption, a blocked thread, stuck or quarantined
// sessions, a waiting task, a window that is held open, failed rows and dropped records. Each kind is
// reported once for the application, a session group or a table. `now` is the wall-clock time.
std::vector<Finding> application_findings(const ApplicationStatus& status, Timestamp now);

// Its own group and those of its lanes.
std::set<std::string> groups_of_application(const ApplicationStatus& status);

}  // namespace weir::report
