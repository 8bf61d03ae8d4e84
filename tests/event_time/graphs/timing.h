#pragma once

#include "tests/event_time/graphs/graph.h"

#include <optional>
#include <vector>

// What the shape of a graph says about the time of each node (docs/reference/time.md).
namespace weir::test::graphs {

struct Timing {
  Millis lag = 0;  // the node's time is this far behind that of the input
  Millis end = 0;  // the last time of the inputs that are connected to it
  // The lag with which its rows expire. Empty if the inputs of its task disagree.
  std::optional<Millis> expiry_lag;
  bool changes_key = false;  // a keyed operator after it needs a repartition
};

std::vector<Timing> timings_of(const Graph& graph);

}  // namespace weir::test::graphs
