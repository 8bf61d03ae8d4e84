#pragma once

#include "tests/event_time/model/results.h"
#include "tests/event_time/model/scenario.h"

namespace weir::test::event_time {

// The results of one thread that merges all input by time, computed one step after the other from
// the definitions in the manual. Steps that are not specified have no rows.
Results serial_results(const Scenario& scenario);

}  // namespace weir::test::event_time
