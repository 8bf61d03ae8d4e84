#pragma once

#include "tests/event_time/graphs/graph.h"

#include <cstddef>

// Chooses graphs for tests whose instances are processes, on a log with retention and a real limit
// for timestamps.
namespace weir::test::graphs {

// Whether the results of every node are determined and promised, the graph needs no topic but its
// inputs and outputs, and no result is more than half an hour after `midnight`.
bool can_be_deployed(const Graph& graph, Millis midnight);
std::size_t count_repartitions(const Graph& graph);

}  // namespace weir::test::graphs
