#pragma once

#include <weir/operators/topology.h>

namespace weir {
struct AppOptions;
}

namespace weir::internal {

// The topology as an application runs it, so that it has the results of one thread
// (docs/adr/0072-one-meaning.md):
//
// - A branch that rejoins another behind a repartition topic crosses a topic too.
// - A task sorts the input of lanes that has several writers.
// - Tables forward every update to the operators that would notice a missing or late one.
// - Stores keep their rows longer by the time for which operators upstream withhold records.
//
// Topology::describe() and TopologyTestDriver keep the program's own plan, as in Kafka Streams.
Topology with_ordered_stages(const Topology& topology, const AppOptions& options);

}  // namespace weir::internal
