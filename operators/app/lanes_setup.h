#pragma once

#include "operators/plan/plan.h"
#include "operators/session/session_host.h"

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
// Who learns of a record with a null where the type has none. They outlive the handler.
struct LanesReports {
  std::atomic<std::uint64_t>& dropped;
  RunObserver* observer = nullptr;
  bool sets_aside = false;  // a record without a key goes to the dead-letter topic
};
SessionHandlers lanes_handlers(const PlanNode& lanes, const LanesReports& reports);
// Makes the state of all lanes available to queries under their names.
void declare_lanes_state(const Plan& plan, StoreRegistry& registry);

}  // namespace weir::internal
