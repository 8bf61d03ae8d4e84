#include "log/coordinator/group/modern_groups.h"

#include "log/coordinator/group/group_update.h"
#include "log/coordinator/group/modern_group_codec.h"
#include "log/format/metadata/metadata_image.h"

#include <fmt/format.h>

#include <chrono>

namespace weir::log {

ModernGroups::ModernGroups(const GroupConfig& config, GroupHost& host, GroupCoordinator& classic)
    : config_(config), host_(host), classic_(classic), rng_(config.member_id_seed) {}

Status ModernGroups::replay(const RecordView& record) {
  if (record.key.is_null()) {
    return Error(Errc::kCorrupt, "offsets record without a key");
  }
  const auto value = record.value.is_null() ? std::nullopt : std::optional(record.value.view());
  WEIR_TRY_ASSIGN(auto stored, decode_group_change(record.key.view(), value));
  if (!stored) {
    WEIR_TRY_ASSIGN(const auto classic_id, decode_group_key(record.key.view()));
    if (classic_id && groups_.contains(*classic_id)) {
      superseded_.insert(*classic_id);
    }
    return {};
  }
  if (const ModernGroup* other = find(stored->group); other && other->type() != stored->type) {
    if (!value) {
      return {};
    }
    groups_.erase(stored->group);
  }
  superseded_.erase(stored->group);
  ModernGroup& group = find_or_add(stored->group, stored->type);
  if (std::holds_alternative<GroupEpoch>(stored->change.entry)) {
    group.epoch_changed_at = record.timestamp;
  }
  group.apply(std::move(stored->change));
  if (!group.has_entries()) {
    groups_.erase(stored->group);
  }
  return {};
}

void ModernGroups::finish_loading(GroupTime now, GroupEffects& out) {
  std::vector<std::string> ids;
  ids.reserve(groups_.size());
  for (const auto& [id, group] : groups_) {
    ids.push_back(id);
  }
  for (const std::string& id : ids) {
    resume(id, now, out);
  }
  superseded_.clear();
}

// Release 0.2 skips the records of these groups, so it may have used an id for a classic group. The
// later of the two stays. If the tombstones cannot be written, the next load decides the same way.
void ModernGroups::resume(const std::string& id, GroupTime now, GroupEffects& out) {
  const ModernGroup& group = groups_.at(id);
  if (classic_.knows(id)) {
    const bool is_superseded = superseded_.contains(id);
    {
      GroupUpdate update(*this, id, group.type(), now);
      if (is_superseded) {
        update.erase_group();
      } else {
        update.add_record({encode_group_key(id), std::nullopt});
      }
      update.commit();
    }
    if (is_superseded) {
      unload(id);
      return;
    }
    classic_.unload(id, out);
  }
  const GroupSettings settings = settings_of(id);
  for (const auto& [member_id, member] : group.members()) {
    restart_session(group, member_id, settings, now);
    if (group.get<MemberAssignment>(member_id).state == MemberState::kRevoking) {
      start_rebalance_timer(group, member_id, now);
    }
  }
}

void ModernGroups::unload(const std::string& id) {
  const auto found = groups_.find(id);
  if (found == groups_.end()) {
    return;
  }
  for (const auto& [member_id, member] : found->second.members()) {
    timers_.cancel_all(id, member_id);
  }
  groups_.erase(found);
}

ModernGroup* ModernGroups::find(const std::string& id) {
  const auto found = groups_.find(id);
  return found == groups_.end() ? nullptr : &found->second;
}

const ModernGroup* ModernGroups::find(const std::string& id) const {
  const auto found = groups_.find(id);
  return found == groups_.end() ? nullptr : &found->second;
}

ModernGroup& ModernGroups::find_or_add(const std::string& id, GroupType type) {
  return groups_.try_emplace(id, id, type).first->second;
}

bool ModernGroups::is_classic(const std::string& id) const {
  return !groups_.contains(id) && (classic_.knows(id) || host_.has_offsets(id));
}

GroupStatus ModernGroups::require(const std::string& id, GroupType type) const {
  const ModernGroup* group = find(id);
  if (group != nullptr && group->type() == type) {
    return {};
  }
  if (group == nullptr && !is_classic(id)) {
    return {GroupError::kGroupIdNotFound, fmt::format("group {:.200} does not exist", id)};
  }
  return {GroupError::kGroupIdNotFound,
          fmt::format("group {:.200} is a {} group, not a {} group", id,
                      group_type_name(group != nullptr ? group->type() : GroupType::kClassic),
                      group_type_name(type))};
}

GroupSettings ModernGroups::settings_of(const std::string& id) const {
  GroupOverrides overrides;
  host_.read_metadata([&](const MetadataImage& image) {
    if (const auto found = image.group_configs().find(id); found != image.group_configs().end()) {
      overrides = found->second;
    }
  });
  return config_.modern.settings_of(overrides);
}

GroupStatus ModernGroups::check_room(const ModernGroup& group) const {
  const std::int64_t limit = group.type() == GroupType::kShare
                                 ? config_.modern.share_members_max
                                 : config_.modern.consumer_members_max;
  if (std::ssize(group.members()) < limit) {
    return {};
  }
  return {GroupError::kGroupMaxSizeReached,
          fmt::format("group {:.200} has reached its limit of {} members; raise group.{}.max.size",
                      group.id(), limit, group_type_name(group.type()))};
}

std::string ModernGroups::new_member_id(const ModernGroup& group) {
  std::string id = rng_.uuid().to_string();
  while (group.members().contains(id)) {  // an earlier process may have had the same seed
    id = rng_.uuid().to_string();
  }
  return id;
}

void ModernGroups::restart_session(const ModernGroup& group, const std::string& member_id,
                                   const GroupSettings& settings, GroupTime now) {
  const MemberMetadata& member = group.get<MemberMetadata>(member_id);
  std::int64_t timeout_ms = settings.consumer_session_timeout_ms;
  if (group.type() == GroupType::kShare) {
    timeout_ms = settings.share_session_timeout_ms;
  } else if (member.is_classic()) {
    timeout_ms = member.session_timeout_ms;
  }
  timers_.set({group.id(), member_id, MemberTimer::Kind::kSession},
              now.monotonic + std::chrono::milliseconds(timeout_ms));
}

void ModernGroups::start_rebalance_timer(const ModernGroup& group, const std::string& member_id,
                                         GroupTime now) {
  const std::int32_t timeout_ms = group.get<MemberMetadata>(member_id).rebalance_timeout_ms;
  timers_.set({group.id(), member_id, MemberTimer::Kind::kRebalance},
              now.monotonic + std::chrono::milliseconds(std::max(timeout_ms, 1)));
}

void ModernGroups::cancel_rebalance_timer(const ModernGroup& group, const std::string& member_id) {
  timers_.cancel({group.id(), member_id, MemberTimer::Kind::kRebalance});
}

}  // namespace weir::log
