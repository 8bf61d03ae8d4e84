#pragma once

#include <weir/operators/topology.h>
#include <weir/runtime/session_engine.h>

#include <functional>
#include <map>
#include <string>

namespace weir::internal {

// A copy in which `change` has edited the options of each lanes operator. An error becomes the
// status of the copy.
Topology with_lanes_options(const Topology& topology,
                            const std::function<Status(SessionOptions&)>& change);

// A copy whose handlers are told that they run in a replay.
Topology with_replayed_lanes(const Topology& topology);

// A copy for a run on files. Waiting records count as in a replay, but the calls are real, so
// is_replay() stays false and rate limits apply. Logs a warning if there are any.
Topology with_lanes_on_files(const Topology& topology, bool has_event_times);

// Applies AppOptions::session_settings in that way. They are an error if there are no lanes.
Topology with_session_settings(Topology topology,
                               const std::map<std::string, std::string>& settings);

}  // namespace weir::internal
