#pragma once

#include <weir/runtime/backend.h>

#include <string>
#include <vector>

namespace weir::internal {

// Kafka deletes the offsets of a group that stays empty for offsets.retention.minutes, but keeps
// its changelogs. Rereading the input would then count it twice. Call this before joining.
// Errors: kInvalidConfig if a changelog has state and the group has no offsets; the log's.
Status check_offsets_exist(Backend& backend, const std::string& group,
                           const std::vector<std::string>& changelogs);

}  // namespace weir::internal
