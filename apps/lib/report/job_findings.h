#pragma once

#include "apps/lib/report/finding.h"
#include "apps/lib/report/group_progress.h"

#include <vector>

namespace weir::report {

// Finds the exports that have stopped and the backups that are overdue, from the records in their
// groups. It removes those groups from `groups`, which are measured, except that a running export
// stays with the lag that its commit interval does not explain.
void find_job_problems(std::vector<GroupProgress>& groups, Timestamp now,
                       std::vector<Finding>& findings);

}  // namespace weir::report
