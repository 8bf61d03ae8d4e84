#pragma once

#include "apps/lib/report/offset_moves.h"

#include <weir/operators/application_state.h>

#include <string>
#include <vector>

// Where `weir app reset` starts the inputs of an application, and what that leaves out.

namespace weir::cli {

// For the inputs of `reader`, as in ApplicationPlan::inputs_of(). A table starts at its first record,
// whatever the target. Errors: those of report::plan_offset_moves().
Result<std::vector<report::OffsetMove>> plan_input_moves(Admin& admin, const ApplicationPlan& plan,
                                                         const ApplicationPlan::Lanes* reader,
                                                         const report::OffsetTarget& target);

// A reset must not replace state with one that lacks deleted input, unless its target skips that.
// Errors: kOffsetOutOfRange, which names --accept-loss; the log's.
Status check_inputs_remain(Backend& log, const ApplicationPlan& plan,
                           const report::OffsetTarget& target,
                           const std::vector<report::OffsetMove>& moves);

// Notes and warnings for the user, each a line.
std::vector<std::string> remarks_on_inputs(Admin& admin, const ApplicationPlan& plan,
                                           const report::OffsetTarget& target,
                                           const std::vector<report::OffsetMove>& moves);

}  // namespace weir::cli
