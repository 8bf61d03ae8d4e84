#pragma once

#include "operators/plan/recorded_plan.h"

#include <weir/operators/store_reader.h>

#include <optional>
#include <string>

namespace weir::internal {

// Where a StoreReader finds a store, the state of lanes or a value of a SessionProcessor.
struct StoreLocation {
  RecordedPlan::Store store;       // `name` is that of its checkpoints
  std::string database_path = {};  // empty: the local checkpoints are stale
  std::optional<std::string> session_value = {};
};

// Errors: kNotFound (lists the applications or stores), kCorrupt, kIo.
Result<StoreLocation> locate_store(Backend& log, FileSystem& files,
                                   const StoreReader::Options& options);

}  // namespace weir::internal
