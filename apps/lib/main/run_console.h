#pragma once

#include "apps/lib/cli/stream_program.h"
#include "apps/lib/console/run_results.h"
#include "apps/lib/main/ordered_run.h"
#include "apps/lib/main/replay_comparison.h"
#include "apps/lib/main/transient_log.h"

#include <map>
#include <memory>
#include <string>

namespace weir::main_program {

// --console for --read and --replay. It keeps a copy of the results, and shows it after they have
// been printed. Without that flag, it does nothing.
//
// Bounds:    those of Spool.
// Threading: confined to its owner, which keeps the topology alive.
class RunConsole {
 public:
  // Errors: as cli::take_console_settings().
  static Result<std::unique_ptr<RunConsole>> prepare(const std::string& program,
                                                     const Topology& topology,
                                                     const cli::StreamOptions& options);

  const Topology& topology() const { return topology_; }

  // Call one of these before the results are printed. Errors: those of Spool and OrderedOutput.
  Status copy(OrderedRun& run);
  ComparisonTap comparison_tap();

  // Serves the copy until SIGINT or SIGTERM, and returns the exit code of the run.
  // Requires: there is no Scratch. Errors: the run's, and those of cli::ConsoleServer::open().
  Result<int> serve(Result<int> exit_code);

 private:
  struct Target {
    SinkTopic handle = 0;
    internal::OutputType type;  // of the records before they are copied
  };

  RunConsole(std::string program, const Topology& topology, cli::ConsoleSettings settings);
  Result<Target> open_topic(const std::string& topic, const std::string& output,
                            const internal::OutputType& type);
  Status write(const Target& target, const RecordView& record);

  const std::string program_;
  const Topology& topology_;
  const cli::ConsoleSettings settings_;
  console::RunResults results_;
  TransientLog log_;
  std::unique_ptr<RecordSink> sink_;
  std::map<std::string, Target> targets_;  // of a comparison, by topic
};

}  // namespace weir::main_program
