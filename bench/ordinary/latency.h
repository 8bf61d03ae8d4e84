#pragma once

#include <span>

namespace weir_ordinary {

// Takes DIR RATE SECONDS [SETTING=VALUE]... Sends RATE records a second to a keyed function after
// group_by, on 16 partitions of a new embedded log in DIR. Prints the median seconds from when a
// record was due until a consumer has its committed result, and then the CPU seconds of the process
// for each second under that load and without input. Returns the exit code.
int measure_latency(std::span<char* const> arguments);

}  // namespace weir_ordinary
