#pragma once

#include "operators/plan/plan.h"

#include <weir/operators/app.h>

#include <string>
#include <vector>

namespace weir::internal {

// Describes the operators with several inputs of which one ends before another begins, apart from
// a few records, so that their records never meet. Only topics that the application has not begun to read are compared.
//
// Bounds: reads the first and the last 100 offsets of at most 8 partitions of each such topic.
std::vector<std::string> find_disjoint_inputs(const Plan& plan, const AppOptions& options,
                                              const SerdeEnvironment& serdes, Backend& log);

}  // namespace weir::internal
