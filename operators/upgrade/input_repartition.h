#pragma once

#include <weir/operators/topology.h>

#include <string_view>

namespace weir::internal {

// Applies the repartition:TOPIC entries of weir.upgrade.accept: an added sub-topology copies TOPIC
// by key to "TOPIC-by-key-repartition", which the program's sources read instead. An invalid
// setting becomes the status of the result.
Topology repartition_inputs(Topology topology, std::string_view accepted_changes);

}  // namespace weir::internal
