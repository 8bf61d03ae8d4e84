#pragma once

#include "log/storage/log_directory.h"

namespace weir::log::broker {

// Like GroupService::describe(), but a group that only has committed offsets is empty, not dead.
inline Result<GroupSnapshot> look_up_group(LogDirectory& directory, const std::string& group) {
  WEIR_TRY_ASSIGN(GroupSnapshot snapshot, directory.groups().describe(group));
  if (snapshot.state == GroupState::kDead) {
    WEIR_TRY_ASSIGN(const auto offsets, directory.offsets().all_committed(group));
    snapshot.state = offsets.empty() ? GroupState::kDead : GroupState::kEmpty;
  }
  return snapshot;
}

}  // namespace weir::log::broker
