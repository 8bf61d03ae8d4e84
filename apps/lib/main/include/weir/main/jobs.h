#pragma once

#include <weir/export/export.h>
#include <weir/import/import.h>
#include <weir/main.h>

#include <memory>
#include <utility>
#include <vector>

/// @file
/// Imports and exports that run beside a topology (`docs/reference/import.md`). Link `weir::main`.

namespace weir {

/// An import or an export of `run_main()`. Create it with `import_job()` or `export_job()`.
struct Job {
  /// @cond INTERNAL
  // Shared, because a braced list copies its elements.
  std::shared_ptr<ImportSource> source = {};
  ImportOptions import_options = {};
  std::shared_ptr<ExportDestination> destination = {};
  ExportOptions export_options = {};
  /// @endcond
};

/// Returns a job that feeds the topology. The program sets `follow` and `stop` of the options.
inline Job import_job(std::unique_ptr<ImportSource> source, ImportOptions options) {
  return {.source = std::move(source), .import_options = std::move(options)};
}

/// Returns a job that exports a topic. The program sets `follow` and `stop` of the options. An
/// output of the topology is decoded by its types.
inline Job export_job(std::unique_ptr<ExportDestination> destination, ExportOptions options) {
  return {.destination = std::move(destination), .export_options = std::move(options)};
}

/// Like the other `run_main()`, and runs each job on a thread of its own. A job that fails ends the
/// program. With `--until-end`, the imports, the topology and the exports run to their ends in turn.
int run_main(int argc, char** argv, Topology topology, AppOptions options, std::vector<Job> jobs);

}  // namespace weir
