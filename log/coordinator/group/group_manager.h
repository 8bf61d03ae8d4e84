#pragma once

#include "log/coordinator/group/group_coordinator.h"
#include "log/coordinator/group/group_host.h"
#include "log/coordinator/group/modern_group_messages.h"

#include <weir/runtime/backend.h>

#include <memory>
#include <span>
#include <string>
#include <vector>

namespace weir::log {

class ModernGroups;

// All groups of one partition of `__consumer_offsets`, in one namespace: classic, consumer and share
// groups. It passes each request to the state machine of the group's type, and migrates groups
// between the classic and the consumer protocol.
//
// Classic groups write through AppendGroup effects. The other types write through the host, and
// undo a change whose records it refuses. The driver carries out the effects of each call before the
// next one, so that records reach the log in order.
//
// Methods without a comment are those of GroupCoordinator.
// Threading: confined to its owner.
class GroupManager {
 public:
  // `host` outlives the manager.
  GroupManager(const GroupConfig& config, GroupHost& host);
  ~GroupManager();

  // Loading: replay() every data record, then load() the classic groups, then finish_loading().
  // Errors: kCorrupt, kUnsupported.
  Status replay(const RecordView& record);
  void load(const std::string& group, const GroupValue& value, GroupTime now, GroupEffects& out);
  void finish_loading(GroupTime now, GroupEffects& out);
  void unload(const std::string& group, GroupEffects& out);

  // The classic protocol, which consumer groups also serve.
  void join(const JoinGroupRequest& request, RequestToken token, GroupTime now, GroupEffects& out);
  void sync(const SyncGroupRequest& request, RequestToken token, GroupTime now, GroupEffects& out);
  GroupError heartbeat(const GroupIdentity& who, GroupTime now);
  std::vector<GroupError> leave(const std::string& group, std::span<const LeavingMember> members,
                                GroupTime now, GroupEffects& out);
  bool is_between_assignments(const GroupIdentity& who) const;

  // The consumer and share protocols. An answer may be sent once the host's appends are committed.
  HeartbeatAnswer heartbeat(const MemberHeartbeat& request, GroupTime now, GroupEffects& out);
  ModernGroupDescription describe(const std::string& group, GroupType type) const;
  // For the functions of regex_subscriptions.h and share_group_topics.h.
  ModernGroups& modern_groups() { return *modern_; }

  // Whether these offsets may be committed.
  GroupError commit(const GroupIdentity& who, std::span<const PartitionOffset> offsets,
                    bool transactional, GroupTime now);
  // Whether offsets may be fetched. A tool has no member id and a negative generation.
  GroupError may_fetch_offsets(const GroupIdentity& who) const;
  GroupError may_delete_offsets(const std::string& group, const std::string& topic) const;
  // The tombstones of a consumer or share group go through the host, so the error can also be
  // kCoordinatorNotAvailable or kNotCoordinator. A share group that has state is kNonEmptyGroup.
  GroupError remove(const std::string& group, GroupEffects& out);

  void appended(AppendId id, bool durable, GroupTime now, GroupEffects& out);
  void tick(GroupTime now, GroupEffects& out);
  std::optional<MonotonicTime> next_deadline() const;

  // The members of consumer and share groups have their subscriptions and assignments in the
  // encoding of the classic protocol.
  GroupSnapshot snapshot(const std::string& group) const;
  std::vector<std::string> groups() const;
  bool knows(const std::string& group) const;

 private:
  GroupHost& host_;
  GroupCoordinator classic_;
  const std::unique_ptr<ModernGroups> modern_;
};

}  // namespace weir::log
