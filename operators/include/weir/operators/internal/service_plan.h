#pragma once

#include <weir/operators/app.h>
#include <weir/operators/internal/explain.h>

namespace weir::internal {

// Whether an error policy skips records. One that is skipped can advance the time of its own task,
// but not that of a topic's reader.
bool may_skip_records(const AppOptions& options);

enum class NewApplications : bool { kKeepTopics, kHandOver };

// Whether a new application whose input has one partition gets the topology below.
PassChoice direct_calls_in_service(const Topology& topology, const AppOptions& options,
                                   NewApplications new_ones);

// The topology with handovers, if the application has a single input task and has never stored those
// repartitions. Otherwise it returns `topology`, whose start then adds the topics (docs/adr/0069).
// Errors: an outage of the log.
Result<Topology> plan_for_service(const Topology& topology, const AppOptions& options, Backend& log,
                                  NewApplications new_ones);

}  // namespace weir::internal
