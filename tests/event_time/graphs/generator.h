#pragma once

#include "tests/event_time/graphs/graph.h"

#include <cstddef>
#include <cstdint>
#include <vector>

namespace weir::test::graphs {

// Any this many consecutive seeds contain every form of every operator.
std::uint64_t seeds_for_all_forms();

// A graph of 3 to 10 operators on 1 to 3 topics.
Graph generate_graph(std::uint64_t seed);
// The same from the first `forms` forms. New ones come last, so a seed that has found a fault keeps
// its graph.
Graph generate_graph(std::uint64_t seed, std::size_t forms);

// The following graphs have record times, and a longer input that begins shortly before `midnight`.

// About 2 to 5 operators. Some begin with lanes.
Graph generate_small_graph(std::uint64_t seed, Millis midnight = kOrigin);
// The source rejoins its own repartitioned records.
Graph generate_rejoining_graph(std::uint64_t seed, Millis midnight = kOrigin);
// These nodes, with records that are mostly a few milliseconds apart.
Graph generate_input(std::vector<Node> nodes, std::uint64_t seed, Millis midnight = kOrigin);

}  // namespace weir::test::graphs
