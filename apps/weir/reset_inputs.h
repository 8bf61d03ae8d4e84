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

// Notes and warnings for the user, each a line.
std::vector<std::string> remarks_on_inputs(Admin& admin, const ApplicationPlan& plan,
                                           const report::OffsetTarget& target,
                                           const std::vector<report::OffsetMove>& moves);

}  // namespace weir::cli
