#pragma once

#include "tests/event_time/model/scenario.h"

#include <weir/operators/topology.h>

namespace weir::test::event_time {

// Each step also writes its output to the results topic, with the key "<step> <key>".
Topology build_topology(const Scenario& scenario);

}  // namespace weir::test::event_time
