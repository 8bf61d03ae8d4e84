#include "log/coordinator/group/group_update.h"

#include "log/coordinator/group/modern_group_codec.h"
#include "log/format/protocol/error_codes.h"

#include <weir/runtime/assert.h>

#include <fmt/format.h>

namespace weir::log {

GroupUpdate::GroupUpdate(ModernGroups& groups, const std::string& id, GroupType type, GroupTime now)
    : groups_(groups), group_(groups.find_or_add(id, type)), now_(now) {
  WEIR_ASSERT(group_.type() == type);
}

GroupUpdate::~GroupUpdate() {
  for (; !undo_.empty(); undo_.pop_back()) {
    group_.apply(std::move(undo_.back()));
  }
  if (!group_.has_entries()) {
    groups_.unload(group_.id());
  }
}

void GroupUpdate::apply(GroupChange change) {
  records_.push_back(encode_group_change(group_.id(), group_.type(), change));
  undo_.push_back(group_.apply(std::move(change)));
}

void GroupUpdate::erase_member(const std::string& member_id) {
  erase<MemberAssignment>(member_id);
  erase<MemberTarget>(member_id);
  erase<MemberMetadata>(member_id);
}

void GroupUpdate::rename_member(const std::string& old_id, const std::string& new_id) {
  MemberMetadata member = group_.get<MemberMetadata>(old_id);
  MemberTarget target = group_.get<MemberTarget>(old_id);
  MemberAssignment assignment = group_.get<MemberAssignment>(old_id);
  assignment.epoch = kJoinEpoch;
  assignment.previous_epoch = kJoinEpoch;
  erase_member(old_id);
  put(new_id, std::move(member));
  put(new_id, std::move(target));
  put(new_id, std::move(assignment));
}

template <class Entry>
void GroupUpdate::erase_all() {
  while (!group_.all<Entry>().empty()) {
    erase<Entry>(group_.all<Entry>().begin()->first);
  }
}

// Kafka checks this order when it loads the records.
void GroupUpdate::erase_group() {
  erase_all<MemberAssignment>();
  erase_all<MemberTarget>();
  apply({"", TargetEpoch(), true});
  erase_all<MemberMetadata>();
  erase_all<ResolvedRegex>();
  if (group_.type() == GroupType::kShare) {
    apply({"", ShareTopics(), true});
  } else {
    add_record(partition_metadata_tombstone(group_.id()));
  }
  apply({"", GroupEpoch(), true});
}

GroupStatus GroupUpdate::commit() {
  namespace error = protocol::error;
  const std::int16_t code = records_.empty() ? error::kNone : groups_.host().append(records_);
  if (code == error::kInvalidCommitOffsetSize) {
    return {GroupError::kInvalidRequest,
            fmt::format("the {} records of this change of group {:.200} are too large for one "
                        "batch; raise max.message.bytes of __consumer_offsets",
                        records_.size(), group_.id())};
  }
  if (code != error::kNone) {
    return {code == error::kNotCoordinator ? GroupError::kNotCoordinator
                                           : GroupError::kCoordinatorNotAvailable,
            "the coordinator cannot write to __consumer_offsets now; retry"};
  }
  for (const GroupChange& undone : undo_) {
    if (std::holds_alternative<GroupEpoch>(undone.entry)) {
      group_.epoch_changed_at = now_.wall;
    } else if (std::holds_alternative<MemberMetadata>(undone.entry) &&
               !group_.members().contains(undone.key)) {
      groups_.timers().cancel_all(group_.id(), undone.key);
    }
  }
  records_.clear();
  undo_.clear();
  return {};
}

}  // namespace weir::log
