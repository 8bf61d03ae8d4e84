#pragma once

#include "tests/event_time/graphs/graph.h"

#include <istream>
#include <string>

namespace weir::test::simulation {

// The id, the topics and the input of a plan's `pipeline`, as JSON.
std::string describe(const std::string& number_or_name);

// Compares the records of the output topics, as `weir consume -o json` prints them, with the serial
// reference. Returns nothing, or the first difference as "wrong: ...", "order: ..." or "repeat: ...".
std::string judge(const graphs::Graph& graph, std::istream& lines);

}  // namespace weir::test::simulation
