#pragma once

#include <weir/operators/application_state.h>
#include <weir/runtime/backend.h>

#include <string>
#include <vector>

namespace weir::internal {

struct KeptRows {
  TopicPartition changelog;
  std::string what;  // the reason and the remedy
};

// The partitions of an application's changelogs with rows that neither a tombstone nor the passing
// of its event time has deleted, although a user may expect that (docs/tasks/erase.md).
// Requires: the changelogs are compacted to their ends. Errors: those of the log.
Result<std::vector<KeptRows>> find_kept_rows(Backend& log, const ApplicationPlan& plan);

}  // namespace weir::internal
