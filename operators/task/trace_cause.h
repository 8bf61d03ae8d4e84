#pragma once

#include <weir/operators/internal/key_tracer.h>
#include <weir/runtime/record.h>

#include <optional>

// How a cause travels with a record from task to task. The bytes last only for one run.

namespace weir::internal {

void set_cause_header(const TraceCause& cause, Headers& headers);
// The cause in the headers of the record at `place`. Without one, it is that record.
TraceCause cause_of_record(RecordPlace place, HeadersView headers);

}  // namespace weir::internal
