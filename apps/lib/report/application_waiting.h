#pragma once

#include "apps/lib/report/application_catalog.h"
#include "apps/lib/report/application_status.h"

#include <optional>
#include <vector>

namespace weir::report {

// The committed offsets of one task, or of one partition of lanes or of a session processor.
struct CommittedTask {
  std::string group;
  std::vector<InputSnapshot> inputs;
};
// Those of a recorded snapshot, without the partitions that have a current session status.
std::vector<CommittedTask> committed_tasks(const ApplicationStatus& status,
                                           const AppSnapshot& recorded);

// The input that has waited longest for a commit of one of the `members` that has not answered, or
// of nobody. A member that is not known to be silent must have committed nothing for 20 seconds plus
// its commit interval. Without earlier readings, record timestamps tell for how long.
// Bounds: reads eight records for each member. May wait a second to see whether offsets move.
std::optional<WaitingInput> find_waiting_input(const ApplicationSources& sources,
                                               const std::vector<ApplicationInstance>& members,
                                               const internal::ApplicationRuns& runs,
                                               const std::vector<CommittedTask>& tasks);

}  // namespace weir::report
