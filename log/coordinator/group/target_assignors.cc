#include "log/coordinator/group/target_assignors.h"

#include "log/coordinator/group/assignors.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::string_view kUniformAssignor = "uniform";
constexpr std::string_view kRangeAssignor = "range";

TargetAssignment consumer_target(const ModernGroup& group, const AssignableTopics& topics) {
  PartitionCounts counts;
  std::map<Uuid, const std::string*> names;
  for (const auto& [name, topic] : topics) {
    counts[name] = static_cast<std::int32_t>(topic.partitions.size());
    names[topic.id] = &name;
  }
  std::vector<GroupSubscriber> subscribers;
  for (const auto& [id, member] : group.members()) {
    subscribers.push_back({id, member.instance_id, group.topics_of(member), {}, 0});
    for (const TopicIdPartition& partition : group.get<MemberTarget>(id).partitions) {
      if (const auto name = names.find(partition.topic_id); name != names.end()) {
        subscribers.back().owned.push_back({*name->second, partition.partition});
      }
    }
  }
  const auto assign = assignor_of(group) == kRangeAssignor ? assign_range : assign_sticky;
  TargetAssignment target;
  for (const auto& [id, partitions] : assign(counts, subscribers)) {
    PartitionSet& own = target[id];
    for (const TopicPartition& partition : partitions) {
      own.insert({topics.at(partition.topic).id, partition.partition});
    }
  }
  return target;
}

// Adds `partitions` to the targets of `members`, whose shares differ by at most one.
void share_among(const ModernGroup& group, const std::vector<std::string>& members,
                 const std::vector<TopicIdPartition>& partitions, TargetAssignment& target) {
  if (members.empty() || partitions.empty()) {
    return;
  }
  const std::size_t sharing = (members.size() + partitions.size() - 1) / partitions.size();
  const std::size_t least = sharing * partitions.size() / members.size();
  std::size_t extras = sharing * partitions.size() % members.size();
  std::map<TopicIdPartition, std::size_t> vacancies;
  for (const TopicIdPartition& partition : partitions) {
    vacancies[partition] = sharing;
  }
  // By the share of these partitions, then by the whole target.
  std::set<std::tuple<std::size_t, std::size_t, std::string>> by_load;
  for (const std::string& id : members) {
    std::size_t load = 0;
    for (const TopicIdPartition& partition : group.get<MemberTarget>(id).partitions) {
      const auto open = vacancies.find(partition);
      if (open != vacancies.end() && open->second > 0 &&
          (load < least || (load == least && extras > 0))) {
        extras -= load == least ? 1 : 0;
        ++load;
        --open->second;
        target[id].insert(partition);
      }
    }
    by_load.emplace(load, target[id].size(), id);
  }
  for (auto& [partition, missing] : vacancies) {
    for (; missing > 0; --missing) {
      // There is one, since `sharing` does not exceed the number of members.
      const auto lightest = std::ranges::find_if(by_load, [&, &open = partition](const auto& one) {
        return !target[std::get<std::string>(one)].contains(open);
      });
      auto [load, total, id] = std::move(by_load.extract(lightest).value());
      target[id].insert(partition);
      by_load.emplace(load + 1, total + 1, std::move(id));
    }
  }
}

TargetAssignment share_target(const ModernGroup& group, const AssignableTopics& topics) {
  TargetAssignment target;
  std::vector<std::string> everyone;
  std::map<std::string, std::vector<std::string>> subscribers;
  for (const auto& [id, member] : group.members()) {
    target[id];
    everyone.push_back(id);
    for (const std::string& topic : member.topics) {
      subscribers[topic].push_back(id);
    }
  }
  const bool is_uniform = std::ranges::all_of(
      topics, [&](const auto& topic) { return subscribers[topic.first] == everyone; });
  std::vector<TopicIdPartition> partitions;
  for (const auto& [name, topic] : topics) {
    for (const std::int32_t index : topic.partitions) {
      partitions.push_back({topic.id, PartitionId(index)});
    }
    if (!is_uniform) {
      share_among(group, subscribers[name], std::exchange(partitions, {}), target);
    }
  }
  share_among(group, everyone, partitions, target);
  return target;
}

}  // namespace

bool is_consumer_assignor(std::string_view name) {
  return name == kUniformAssignor || name == kRangeAssignor;
}

std::string_view assignor_of(const ModernGroup& group) {
  if (group.type() == GroupType::kShare) {
    return "simple";
  }
  const auto votes = [&group](std::string_view name) {
    return std::ranges::count_if(
        group.members(), [name](const auto& member) { return member.second.assignor == name; });
  };
  return votes(kRangeAssignor) > votes(kUniformAssignor) ? kRangeAssignor : kUniformAssignor;
}

TargetAssignment compute_target(const ModernGroup& group, const AssignableTopics& topics) {
  return group.type() == GroupType::kShare ? share_target(group, topics)
                                           : consumer_target(group, topics);
}

}  // namespace weir::log
