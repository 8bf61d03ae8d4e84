#pragma once

#include "log/coordinator/share/share_state_api.h"

#include <weir/runtime/backend.h>

#include <map>
#include <span>
#include <string>
#include <utility>

namespace weir::log {

class DirectoryCoordinators;  // log/directory/directory_coordinators.h

// The state of a standalone directory's share groups, for tools in its process.
//
// Threading: thread-safe. Calls block.
// Errors: those of share_group_error(), and kTimedOut.
class DirectoryShareGroups {
 public:
  explicit DirectoryShareGroups(DirectoryCoordinators& coordinators)
      : coordinators_(coordinators) {}

  // Deleted topics are left out.
  Result<std::map<TopicPartition, ShareOffsets>> offsets(const std::string& group) const;
  // See ShareGroupService. Additional errors: kUnknownTopic.
  Status reset(const std::string& group,
               std::span<const std::pair<TopicPartition, Offset>> starts) const;
  Status delete_state(const std::string& group) const;

 private:
  DirectoryCoordinators& coordinators_;
};

// The error for a Kafka code that a request about a share group got; ok for NONE.
Status share_group_error(std::int16_t code, const std::string& group);

}  // namespace weir::log
