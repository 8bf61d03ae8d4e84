#pragma once

#include "bench/harness.h"

#include <vector>

namespace weir::bench {

std::vector<Case> join_cases();

}  // namespace weir::bench
