#pragma once

#include "apps/lib/main/file_options.h"

#include <string>

namespace weir::main_program {

// --follow without a log, which keeps nothing. At the end of a pipe, or of a file if `finishes` is
// set, it closes the windows. Returns the exit code.
Result<int> run_follow_command(const std::string& program, const Topology& topology,
                               AppOptions defaults, const cli::StreamOptions& options,
                               const FileOptions& files, bool finishes);

}  // namespace weir::main_program
