#pragma once

#include "apps/lib/report/application_status.h"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace weir::report {

// The nodes of the graph, with the counters of all instances added up.
std::vector<OperatorSnapshot> summed_operators(const ApplicationStatus& status);

struct Bottleneck {
  std::int32_t sub_topology = 0;
  std::string task = {};  // its busiest one; empty for lanes
  double busy_share = 0;
  std::string text = {};
};
// While tasks lag and a stream thread is at least half busy, the sub-topology that takes most of
// that thread. Otherwise lanes that lag with all their workers busy.
std::optional<Bottleneck> find_bottleneck(const ApplicationStatus& status);

// A sentence for each stream thread that does not respond.
std::vector<std::string> blocked_threads(const ApplicationStatus& status);

// An entry of /apps.
Json application_summary_json(const ApplicationStatus& status);
// /apps/{a}/topology
Json application_topology_json(const ApplicationStatus& status);

}  // namespace weir::report
