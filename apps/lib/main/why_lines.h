#pragma once

#include "apps/lib/cli/output.h"
#include "apps/lib/main/key_history.h"

#include <cstdint>

namespace weir::main_program {

// Prints the events of --why, and returns their number. Errors: those of KeyHistory::drain().
Result<std::uint64_t> print_history(KeyHistory& history, const Topology& topology,
                                    cli::Format format, ResultForm::Style style);

}  // namespace weir::main_program
