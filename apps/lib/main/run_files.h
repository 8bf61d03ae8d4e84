#pragma once

#include "apps/lib/main/ordered_run.h"
#include "apps/lib/main/sorted_input.h"

#include <string>
#include <vector>

namespace weir::main_program {

// What a run says while it lasts.
struct FileReports {
  cli::Notices& notices;
  FileProgress* progress = nullptr;
};

// weir::run_files() with its log and state in `directory`.
Result<OrderedRun> run_files_in(const std::string& directory, const Topology& topology,
                                const std::vector<InputSource>& sources, AppOptions options,
                                const Selection& selection, const FileReports& reports);

}  // namespace weir::main_program
