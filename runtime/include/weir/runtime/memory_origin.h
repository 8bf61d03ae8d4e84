#pragma once

#include <string>

/// @file
/// Says where the memory budget of the process comes from.

namespace weir {

/// Returns the size of `MemoryBudget::process()` and its origin, as one line for a log: the
/// setting, the limit of a control group, or the memory of the machine. Thread-safe.
std::string describe_memory_budget();

}  // namespace weir
