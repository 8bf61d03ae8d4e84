#pragma once

#include "log/coordinator/group/group_host.h"
#include "log/coordinator/group/modern_group_messages.h"
#include "log/coordinator/share/share_state_api.h"

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace weir::log {

// Changes that involve both a share group and its state in `__share_group_state`. The group first
// commits its intent, then the state changes, and then the group commits the result.
//
// Codes are those of the Kafka protocol: GROUP_ID_NOT_FOUND if there is no such share group,
// NON_EMPTY_GROUP if a change requires that it has no members, and COORDINATOR_LOAD_IN_PROGRESS
// while another change of the group is running.
//
// Threading: thread-safe. Callbacks run on any thread. The object is a pair of references, and may
//            be destroyed while calls are running.
class ShareGroupService {
 public:
  using Callback = std::function<void(std::int16_t code)>;

  // Both stay valid as long as either can run a callback.
  ShareGroupService(GroupExecutor& groups, ShareStateApi& state)
      : groups_(&groups), state_(&state) {}

  // The partitions whose state is initialized.
  void partitions(const std::string& group,
                  std::function<void(std::int16_t, std::vector<TopicIdPartition>)> done) const;
  // Sets start offsets, and creates the group if it is missing. The partitions must exist.
  void reset_offsets(const std::string& group, std::vector<ShareStart> starts, Callback done) const;
  // Deletes the state of these topics, or of all. Returns those that the group had.
  void delete_offsets(const std::string& group, std::optional<std::vector<Uuid>> topics,
                      std::function<void(std::int16_t, std::vector<Uuid>)> done) const;
  // Carries out HeartbeatAnswer::initialization. After a failure, a later heartbeat asks again.
  void initialize(const std::string& group, const ShareStateWork& work) const;

 private:
  // The callback for the state's change, which reports the outcome to the group.
  Callback finishing(const std::string& group, const ShareStateWork& work, Callback done) const;

  GroupExecutor* groups_;
  ShareStateApi* state_;
};

}  // namespace weir::log
