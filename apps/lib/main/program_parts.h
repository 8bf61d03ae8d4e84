#pragma once

#include "apps/lib/main/own_options.h"
#include "apps/lib/main/program_registry.h"

#include <weir/main/jobs.h>

#include <memory>
#include <vector>

namespace weir::main_program {

// What a program of run_main() has besides its topology and its settings.
struct ProgramParts {
  OwnOptions options;
  std::vector<Job> jobs = {};
  // Shared with the program's functions and its exports.
  std::shared_ptr<ProgramRegistry> registry = std::make_shared<ProgramRegistry>();
};

}  // namespace weir::main_program
