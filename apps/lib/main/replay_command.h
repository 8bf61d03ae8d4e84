#pragma once

#include "apps/lib/cli/stream_program.h"
#include "apps/lib/main/file_options.h"
#include "apps/lib/main/program_registry.h"
#include "apps/lib/main/replay_options.h"

namespace weir::main_program {

// Replays the stored input, and prints its results or their differences. Returns the exit code.
Result<int> run_replay_command(const cli::StreamProgram& program, const Topology& topology,
                               const cli::StreamOptions& options, const FileOptions& files,
                               const ReplayFlags& flags, ProgramRegistry& registry);

}  // namespace weir::main_program
