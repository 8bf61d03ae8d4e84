#pragma once

#include "apps/lib/report/session_groups.h"

#include <weir/operators/app_snapshot.h>
#include <weir/operators/application_state.h>
#include <weir/runtime/backend.h>

// Stand-ins for App::snapshot(), so that one set of reports serves every application.

namespace weir::report {

// An application that cannot be asked: its recorded plan, in which each sub-topology is one node,
// with the lag and the event times of its last commits. Errors: the log's.
Result<AppSnapshot> recorded_snapshot(Backend& log, const ApplicationPlan& plan);

// A standalone session processor, as lanes behind a source.
AppSnapshot session_group_snapshot(const SessionGroup& group);

}  // namespace weir::report
