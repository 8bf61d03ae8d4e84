#pragma once

#include "apps/lib/main/file_options.h"
#include "apps/lib/main/selection.h"

#include <string>

namespace weir::main_program {

// Runs the topology on the files of --read and prints its results. Returns the exit code.
Result<int> run_read_command(const std::string& program, const Topology& topology,
                             AppOptions defaults, const cli::StreamOptions& options,
                             const FileOptions& files, const Selection& selection);

}  // namespace weir::main_program
