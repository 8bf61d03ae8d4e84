#pragma once

#include "tests/event_time/graphs/run.h"

#include <weir/main.h>
#include <weir/main/replay.h>

#include <vector>

// Runs a graph in any Mode. Only this part needs weir::main.
namespace weir::test::graphs {

Result<Results> run_graph(const Graph& graph, const Run& run);
Result<Results> replay_graph(const Graph& graph, const Run& run, ReplayOptions range);
std::vector<Written> written(const std::vector<FileRun::Output>& outputs);

}  // namespace weir::test::graphs
