#pragma once

#include "tests/event_time/graphs/events.h"

#include <vector>

// The results of one thread that takes all input in the order of its exact times. It uses nothing of
// the library.
namespace weir::test::graphs {

using Outputs = std::vector<Output>;  // by node

Outputs interpret(const Graph& graph);
// The output of the first node that `earlier` lacks.
Output interpret_next(const Graph& graph, const Timing& timing, const Outputs& earlier);

}  // namespace weir::test::graphs
