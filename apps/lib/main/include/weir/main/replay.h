#pragma once

#include <weir/main.h>

#include <optional>

/// @file
/// Runs a topology on stored history (`docs/reference/replay.md`). Link `weir::main`.

namespace weir {

/// The options of `run_replay()`.
struct ReplayOptions {
  /// Leaves out the results before this event time. Their input still counts.
  std::optional<Timestamp> from_time = {};
  /// Leaves out the results from this event time on. A table without windows has its rows as of
  /// this time.
  std::optional<Timestamp> to_time = {};
  /// Allows lanes, whose handlers are then called for each record of the history.
  bool runs_lanes = false;
};

/// Runs the topology on the committed records that its input topics have in `log`, and finishes its
/// input, as `--replay` does. It only reads `log` and the schema registry. The results are held in
/// memory, and have no schema ids.
///
/// Errors: Those of the topology, of `App` and of the log; `kInvalidArgument` if the topology has
/// lanes and `ReplayOptions::runs_lanes` is false.
Result<FileRun> run_replay(const Topology& topology, Backend& log, AppOptions options = {},
                           const ReplayOptions& replay = {});

}  // namespace weir
