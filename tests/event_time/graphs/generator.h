#pragma once

#include "tests/event_time/graphs/graph.h"

#include <cstddef>
#include <cstdint>

namespace weir::test::graphs {

// Any this many consecutive seeds contain every form of every operator.
std::uint64_t seeds_for_all_forms();

// A graph of 3 to 10 operators on 1 to 3 topics.
Graph generate_graph(std::uint64_t seed);
// The same from the first `forms` forms. New ones come last, so a seed that has found a fault keeps
// its graph.
Graph generate_graph(std::uint64_t seed, std::size_t forms);

}  // namespace weir::test::graphs
