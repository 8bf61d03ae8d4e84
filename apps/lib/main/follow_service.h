#pragma once

#include "apps/lib/main/file_options.h"
#include "apps/lib/main/program_registry.h"

namespace weir::main_program {

// --follow on a log: gives the service a feeder that resumes the file, and a display that prints the
// outputs. A pipe sets `until_end`. The arguments outlive the service.
// Errors: kInvalidArgument (a topic or an option), kNotFound.
Status add_following(cli::StreamProgram& program, const Topology& topology,
                     cli::StreamOptions& options, const FileOptions& files,
                     const std::shared_ptr<ProgramRegistry>& registry);

}  // namespace weir::main_program
