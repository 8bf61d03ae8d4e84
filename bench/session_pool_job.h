#pragma once

#include "bench/harness.h"

#include <vector>

namespace weir::bench {

// SessionProcessor on the embedded log: blocking handlers, reply latency, overhead and memory.
std::vector<Case> session_pool_cases();

}  // namespace weir::bench
