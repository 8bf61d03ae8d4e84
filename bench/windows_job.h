#pragma once

#include "bench/harness.h"

#include <vector>

namespace weir::bench {

std::vector<Case> windows_cases();

}  // namespace weir::bench
