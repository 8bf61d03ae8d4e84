#include "log/directory/in_process_members.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::log {

InProcessMembers::Id InProcessMembers::add(const std::string& group, Duration max_poll_interval,
                                           std::function<void()> wake) {
  Member& member = members_[++last_id_];
  member.who.group = group;
  member.polled_at = clock_.monotonic();
  member.max_poll_interval = max_poll_interval;
  member.wake = std::move(wake);
  return last_id_;
}

void InProcessMembers::remove(Id id) {
  if (const auto removed = members_.extract(id)) {
    closed_at_[removed.mapped().who.group] = clock_.now();
  }
}

void InProcessMembers::set_identity(Id id, const GroupIdentity& who) {
  members_.at(id).who = who;
  note_poll(id);
}

void InProcessMembers::note_poll(Id id) {
  Member& member = members_.at(id);
  member.polled_at = clock_.monotonic();
  member.is_overdue = false;
}

void InProcessMembers::forget_closed(Timestamp time) {
  std::erase_if(closed_at_, [time](const auto& group) { return group.second < time; });
}

void InProcessMembers::keep_alive(GroupManager& groups, GroupTime now, GroupEffects& out) {
  for (auto& [id, member] : members_) {
    const GroupIdentity& who = member.who;
    if (who.member_id.empty() || member.is_overdue || !groups.knows(who.group)) {
      continue;
    }
    if (now.monotonic - member.polled_at <= member.max_poll_interval) {
      groups.heartbeat(who, now);
      continue;
    }
    member.is_overdue = true;
    WEIR_WARN(
        "consumer did not poll within max.poll.interval.ms and loses its partitions group={} "
        "member={} max.poll.interval.ms={}",
        who.group, who.member_id,
        std::chrono::duration_cast<std::chrono::milliseconds>(member.max_poll_interval).count());
    if (!who.instance_id) {
      const LeavingMember leaving{who.member_id, std::nullopt};
      groups.leave(who.group, {&leaving, 1}, now, out);
    }
  }
}

void InProcessMembers::on_change(const std::string& group) {
  for (const auto& [id, member] : members_) {
    if (member.who.group == group && member.wake) {
      member.wake();
    }
  }
}

std::optional<Timestamp> InProcessMembers::closed_at(const std::string& group) const {
  if (std::ranges::any_of(members_,
                          [&group](const auto& open) { return open.second.who.group == group; })) {
    return std::nullopt;
  }
  const auto found = closed_at_.find(group);
  return found == closed_at_.end() ? opened_at_ : std::max(opened_at_, found->second);
}

}  // namespace weir::log
