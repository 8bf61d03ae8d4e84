#include "operators/instances/group_view.h"

#include <weir/runtime/murmur2.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

const GroupView::Member* GroupView::owner(const TopicPartition& partition) const {
  const auto found = owners.find(partition);
  return found == owners.end() ? nullptr : &found->second;
}

bool GroupView::is_local() const {
  return std::ranges::all_of(members, &InstanceInfo::is_local, &Member::instance);
}

bool GroupView::is_remote(const TopicPartition& partition) const {
  const Member* member = owner(partition);
  return member != nullptr && !member->instance.is_local;
}

std::vector<InstanceInfo> GroupView::standbys(const TopicPartition& partition,
                                              std::int64_t replicas) const {
  const Member* active = owner(partition);
  std::map<std::pair<std::int32_t, std::string>, InstanceInfo> ranked;
  for (const Member& member : members) {
    const std::string& id = member.instance.id;
    if (active != nullptr && id != active->instance.id && !member.producer_id.empty()) {
      ranked.try_emplace({murmur2(id + "/" + partition.to_string()), id}, member.instance);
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
