#pragma once

#include <weir/runtime/backend.h>

#include <string>
#include <vector>

namespace weir::internal {

// Whether the tasks that read `topics` have processed nothing since App::finish_input(), so that they
// withhold no results. Versions up to 0.6 did not record that. Errors: the log's.
Result<bool> has_finished_input(Admin& admin, const std::string& application_id,
                                const std::vector<std::string>& topics);

}  // namespace weir::internal
