#include "operators/instances/group_view.h"

#include <weir/runtime/murmur2.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

const GroupView::Member* GroupView::member(const std::string& member_id) const {
  const auto found = std::ranges::find(members, member_id, &Member::member_id);
  return found == members.end() ? nullptr : &*found;
}

const GroupView::Member* GroupView::owner(const TopicPartition& partition) const {
  const auto found = owners.find(partition);
  return found == owners.end() ? nullptr : &found->second;
}

const GroupView::Member* GroupView::runner(const TopicPartition& lead) const {
  if (!claimants.has_value() || has_member_without_claims()) {
    return owner(lead);
  }
  const auto found = claimants->find(lead);
  return found == claimants->end() ? nullptr : &found->second;
}

bool GroupView::has_member_without_claims() const {
  return !std::ranges::all_of(members, &Member::makes_claims);
}

bool GroupView::is_local() const {
  return std::ranges::all_of(members, &InstanceInfo::is_local, &Member::instance);
}

bool GroupView::is_remote(const TopicPartition& lead) const {
  const Member* active = runner(lead);
  return active != nullptr && !active->instance.is_local;
}

std::vector<InstanceInfo> GroupView::standbys(const TopicPartition& lead,
                                              std::int64_t replicas) const {
  const Member* active = runner(lead);
  std::map<std::pair<std::int32_t, std::string>, InstanceInfo> ranked;
  for (const Member& member : members) {
    const std::string& id = member.instance.id;
    if (active != nullptr && id != active->instance.id && !member.producer_id.empty()) {
      ranked.try_emplace({murmur2(id + "/" + lead.to_string()), id}, member.instance);
    }
  }
  std::vector<InstanceInfo> chosen;
  for (const auto& [rank, instance] : ranked) {
    if (std::ssize(chosen) < replicas) {
      chosen.push_back(instance);
    }
  }
  return chosen;
}

}  // namespace weir::internal
