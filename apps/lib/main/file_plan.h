#pragma once

#include "apps/lib/main/row_decoder.h"
#include "apps/lib/main/selection.h"
#include "apps/lib/main/transient_run.h"

#include <weir/operators/internal/explain.h>

#include <optional>
#include <vector>

namespace weir::main_program {

// The cheapest way to get a topology's results for these files (docs/adr/0069).
struct FilePlan {
  static FilePlan choose(Trial trial, const std::vector<InputSource>& sources,
                         const Selection& selection);

  Trial trial;
  std::optional<Partitioning> partitioning = {};  // set if repartitions have become calls
  std::vector<internal::PassChoice> choices = {};
};

}  // namespace weir::main_program
