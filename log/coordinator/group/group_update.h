#pragma once

#include "log/coordinator/group/modern_groups.h"

#include <string>
#include <utility>
#include <vector>

namespace weir::log {

// A change of one consumer or share group that is written as one batch. The group shows each step at
// once, and the destructor undoes all steps that were not committed.
//
// The group is added if it is missing, and destroyed with this object if it then has no entries.
class GroupUpdate {
 public:
  // Requires: if the group exists, it has this type.
  GroupUpdate(ModernGroups& groups, const std::string& id, GroupType type, GroupTime now);
  ~GroupUpdate();
  GroupUpdate(const GroupUpdate&) = delete;
  GroupUpdate& operator=(const GroupUpdate&) = delete;

  ModernGroups& groups() const { return groups_; }
  ModernGroup& group() const { return group_; }
  GroupTime now() const { return now_; }

  // Both do nothing if nothing would change. They invalidate references to that entry.
  template <class Entry>
  void put(const std::string& key, Entry entry) {
    if (const Entry* old = group_.find<Entry>(key); old == nullptr || *old != entry) {
      apply({key, std::move(entry), false});
    }
  }
  template <class Entry>
  void erase(const std::string& key) {
    if (group_.find<Entry>(key) != nullptr) {
      apply({key, Entry(), true});
    }
  }
  void erase_member(const std::string& member_id);
  // Gives a static member's partitions to its successor, which starts at epoch 0.
  void rename_member(const std::string& old_id, const std::string& new_id);
  void erase_group();
  // A record that is not an entry of the group.
  void add_record(GroupRecord record) { records_.push_back(std::move(record)); }

  // Appends the records, and cancels the timers of the members that are gone.
  GroupStatus commit();

 private:
  void apply(GroupChange change);
  template <class Entry>
  void erase_all();

  ModernGroups& groups_;
  ModernGroup& group_;
  const GroupTime now_;
  std::vector<GroupRecord> records_;
  std::vector<GroupChange> undo_;
};

}  // namespace weir::log
