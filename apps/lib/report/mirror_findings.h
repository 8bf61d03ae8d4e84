#pragma once

#include "apps/lib/report/finding.h"

#include <weir/runtime/internal/job_record.h>

#include <optional>
#include <string>

namespace weir::report {

// Finds a mirror that has failed or stopped, from the record in its group.
std::optional<Finding> mirror_problem(const std::string& group,
                                      const weir::internal::JobRecord& record, Timestamp now);

}  // namespace weir::report
