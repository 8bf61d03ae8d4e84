#pragma once

#include "operators/plan/plan.h"

#include <weir/operators/app.h>
#include <weir/operators/lanes.h>
#include <weir/operators/session.h>

#include <atomic>
#include <cstdint>

namespace weir::internal {

// What the session processor of a plan's lanes is opened with: the user's options, and over them
// what follows from the topology and the application. What handlers stop for has the code
// kHandlerThrew from then on, so that it is told from errors of the log. Requires:
// sub_topology.lanes.
SessionProcessorOptions lanes_options(const Plan& plan, const SubTopology& sub_topology,
                                      const AppOptions& app);
// `dropped` counts nulls where the type has none, and outlives the handler.
SessionHandler lanes_handler(const PlanNode& lanes, std::atomic<std::uint64_t>& dropped);

}  // namespace weir::internal
