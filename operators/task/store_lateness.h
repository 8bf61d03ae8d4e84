#pragma once

#include <weir/operators/internal/flow.h>
#include <weir/operators/internal/late_records.h>
#include <weir/state/key_value_store.h>

namespace weir::internal {

// Describes an access at `time` that the retention of a timed store no longer covers.
Lateness lateness_in(state::KeyValueStore& store, LateKind kind, Timestamp time);

// Tells the run's observer, if it has one, the grace period that would have kept a dropped record.
void note_needed_grace(const TaskContext& task, std::string_view store, std::int64_t grace_ms);

}  // namespace weir::internal
