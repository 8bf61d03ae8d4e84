#pragma once

#include "operators/app/app_core.h"
#include "operators/query/store_registry.h"

#include <weir/operators/app_snapshot.h>

namespace weir::internal {

// The graph, and what the stream threads have published. It waits for nothing.
AppSnapshot snapshot_of_tasks(AppCore& core);
// The same with the stores.
AppSnapshot take_snapshot(AppCore& core, const StoreRegistry& stores);

}  // namespace weir::internal
