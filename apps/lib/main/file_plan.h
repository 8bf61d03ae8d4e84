#pragma once

#include "apps/lib/main/row_decoder.h"
#include "apps/lib/main/selection.h"
#include "apps/lib/main/transient_run.h"

#include <weir/operators/internal/optimize.h>

#include <string>
#include <vector>

namespace weir::main_program {

// A run on files as the planner has chosen it (docs/adr/0069).
struct FilePlan {
  Trial trial;  // has the topology of `input`
  internal::ExecutionPlan input;
};

// Its state is in `directory`. Errors: the topology's.
Result<FilePlan> plan_files(const std::string& directory, const Topology& topology,
                            const std::vector<InputSource>& sources, AppOptions options,
                            const Selection& selection);

}  // namespace weir::main_program
