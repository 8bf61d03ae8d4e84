#pragma once

#include <weir/operators/internal/application_runs.h>
#include <weir/operators/internal/output_types.h>
#include <weir/runtime/backend.h>

#include <string>
#include <vector>

// Lets tools find the topics that hold recorded plans: the shared one, and those of single
// applications (docs/internals/formats/recorded_plan.md). Not part of the public API.

namespace weir::internal {

// Those that exist and that the user may describe. Errors: the log's.
Result<std::vector<TopicDescription>> list_plans_topics(Admin& admin);

// Like read_output_types(), for a result of list_plans_topics().
Result<OutputTypes> read_output_types_in(Backend& log, const std::vector<TopicDescription>& topics);

// Like read_application_runs(), but reads only the topic of one application.
Result<ApplicationRuns> read_runs_of(Backend& log, const std::string& application_id);

}  // namespace weir::internal
