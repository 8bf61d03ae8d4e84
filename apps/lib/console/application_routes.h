#pragma once

#include "apps/lib/console/request.h"
#include "apps/lib/report/finding.h"

#include <vector>

namespace weir::console {

// The findings about the applications that the caller may describe, the most severe first.
// Bounds: 20 findings. A notice says what was not read within `time_max`.
std::vector<report::Finding> application_findings(Request& request,
                                                  Duration time_max = std::chrono::seconds(1));

}  // namespace weir::console
