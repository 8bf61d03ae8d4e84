#pragma once

#include "log/coordinator/group/group_coordinator.h"
#include "log/coordinator/group/group_host.h"
#include "log/coordinator/group/member_timers.h"
#include "log/coordinator/group/modern_group.h"

#include <weir/runtime/rng.h>

#include <map>
#include <set>
#include <string>

namespace weir::log {

// The consumer and share groups of one GroupManager, and what their protocols work with. After
// loading, groups change only through a GroupUpdate.
// Threading: confined to its owner.
class ModernGroups {
 public:
  // The references outlive this object.
  ModernGroups(const GroupConfig& config, GroupHost& host, GroupCoordinator& classic);

  // See GroupManager.
  Status replay(const RecordView& record);
  void finish_loading(GroupTime now, GroupEffects& out);
  // Forgets the group without a record.
  void unload(const std::string& id);

  const std::map<std::string, ModernGroup>& all() const { return groups_; }
  ModernGroup* find(const std::string& id);
  const ModernGroup* find(const std::string& id) const;
  ModernGroup& find_or_add(const std::string& id, GroupType type);
  // kGroupIdNotFound, with the reason, unless the group exists and has this type.
  GroupStatus require(const std::string& id, GroupType type) const;
  // Whether the id belongs to a classic group, or to offsets that were committed without a group.
  bool is_classic(const std::string& id) const;

  GroupSettings settings_of(const std::string& id) const;
  // kGroupMaxSizeReached if there is no room for another member.
  GroupStatus check_room(const ModernGroup& group) const;
  std::string new_member_id(const ModernGroup& group);
  std::uint64_t random_number() { return rng_.next(); }
  void restart_session(const ModernGroup& group, const std::string& member_id,
                       const GroupSettings& settings, GroupTime now);
  void start_rebalance_timer(const ModernGroup& group, const std::string& member_id, GroupTime now);
  void cancel_rebalance_timer(const ModernGroup& group, const std::string& member_id);

  const GroupConfig& config() const { return config_; }
  GroupHost& host() const { return host_; }
  GroupCoordinator& classic() const { return classic_; }
  MemberTimers& timers() { return timers_; }

 private:
  void resume(const std::string& id, GroupTime now, GroupEffects& out);

  const GroupConfig config_;
  GroupHost& host_;
  GroupCoordinator& classic_;
  Rng rng_;
  std::map<std::string, ModernGroup> groups_;
  MemberTimers timers_;
  // While loading: the groups whose latest record is that of a classic group.
  std::set<std::string> superseded_;
};

}  // namespace weir::log
