#pragma once

#include "tests/event_time/graphs/graph.h"

#include <functional>

namespace weir::test::graphs {

// Drops nodes, options and inputs for as long as the graph still fails.
Graph reduce_graph(Graph graph, const std::function<bool(const Graph&)>& fails);

}  // namespace weir::test::graphs
