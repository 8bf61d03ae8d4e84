#pragma once

#include "apps/lib/console/log_view.h"
#include "apps/lib/console/route.h"
#include "apps/lib/report/diagnosis.h"

#include <string>
#include <vector>

namespace weir::console {

std::vector<Route> overview_routes();

// What the overview would show to an unrestricted caller, for `weir status`. It waits longer for
// slow sources. A further call on the same view compares its reading with the earlier ones.
report::Diagnosis diagnose_view(const LogView& view, const std::vector<std::string>& app_addresses);

}  // namespace weir::console
