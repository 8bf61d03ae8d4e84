#pragma once

#include <weir/operators/internal/late_records.h>
#include <weir/state/key_value_store.h>

namespace weir::internal {

// Describes an access at `time` that the retention of a timed store no longer covers.
Lateness lateness_in(state::KeyValueStore& store, LateKind kind, Timestamp time);

}  // namespace weir::internal
