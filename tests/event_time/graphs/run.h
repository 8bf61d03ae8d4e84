#pragma once

#include "tests/event_time/graphs/results.h"

#include <weir/main/replay.h>

#include <cstdint>
#include <string>

// The ways to run a graph.
namespace weir::test::graphs {

enum class Mode { kFiles, kService, kReplay };

struct Run {
  Mode mode = Mode::kFiles;
  Style style = {};
  std::int32_t partitions = 1;  // a run on files chooses them itself
  int threads = 1;              // of an instance
  int instances = 1;
  bool has_live_input = false;  // otherwise it is stored before the service starts
  bool has_crashes = false;
  std::uint64_t seed = 0;  // of the settings and the disturbances
  internal::PassSet passes = {};
  bool has_visitors = false;  // a further instance joins and leaves

  std::string describe() const;
};

// Of the three runs of a seed, some name their operators and some do not.
Run draw_run(std::uint64_t seed, Mode mode);
Result<Results> run_graph(const Graph& graph, const Run& run);
Result<Results> replay_graph(const Graph& graph, const Run& run, ReplayOptions range);

}  // namespace weir::test::graphs
