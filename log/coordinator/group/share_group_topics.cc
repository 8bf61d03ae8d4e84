#include "log/coordinator/group/share_group_topics.h"

#include "log/coordinator/group/reconciliation.h"
#include "log/format/metadata/metadata_image.h"
#include "log/format/protocol/error_codes.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::log {
namespace {

using ShareTopicMap = std::map<Uuid, ShareTopics::Topic>;

// Longer than ShareStateApi keeps trying.
constexpr auto kShareWorkTimeout = std::chrono::seconds(30);

// The state of a deleted topic is removed by the share coordinator itself.
ShareTopics without_deleted_topics(ShareTopics topics, const MetadataImage& image) {
  const auto is_deleted = [&image](const auto& topic) {
    return image.find(topic.first) == nullptr;
  };
  std::erase_if(topics.initializing, is_deleted);
  std::erase_if(topics.initialized, is_deleted);
  std::erase_if(topics.deleting, is_deleted);
  return topics;
}

ShareTopics existing_share_topics(const ModernGroup& group, const GroupHost& host) {
  ShareTopics topics;
  host.read_metadata([&](const MetadataImage& image) {
    topics = without_deleted_topics(group.get<ShareTopics>(), image);
  });
  return topics;
}

std::vector<TopicIdPartition> flatten_share_topics(const ShareTopicMap& topics) {
  std::vector<TopicIdPartition> partitions;
  for (const auto& [id, topic] : topics) {
    for (const std::int32_t index : topic.partitions) {
      partitions.push_back({id, PartitionId(index)});
    }
  }
  return partitions;
}

// Returns the name of the topic if the partition was there.
std::optional<std::string> take_share_partition(ShareTopicMap& topics,
                                                const TopicIdPartition& partition) {
  const auto topic = topics.find(partition.topic_id);
  if (topic == topics.end() || topic->second.partitions.erase(partition.partition.value()) == 0) {
    return std::nullopt;
  }
  std::string name = topic->second.name;
  if (topic->second.partitions.empty()) {
    topics.erase(topic);
  }
  return name;
}

void add_share_partition(ShareTopicMap& topics, const TopicIdPartition& partition,
                         const std::string& name) {
  ShareTopics::Topic& topic = topics[partition.topic_id];
  topic.name = name;
  topic.partitions.insert(partition.partition.value());
}

// Marks the partitions of a topic that are not initialized. After a deletion that has failed, any of
// them may still have state.
void track_share_topic(ShareTopics& topics, const TopicImage& topic) {
  const auto ready = topics.initialized.find(topic.id);
  topics.deleting.erase(topic.id);
  for (std::int32_t index = 0; index < topic.partitions; ++index) {
    if (ready == topics.initialized.end() || !ready->second.partitions.contains(index)) {
      add_share_partition(topics.initializing, {topic.id, PartitionId(index)}, topic.name);
    }
  }
}

void put_share_topics(GroupUpdate& update, ShareTopics topics) {
  if (topics != update.group().get<ShareTopics>()) {
    update.put("", std::move(topics));
  }
}

void add_share_deletion(ShareStateWork& work, const Uuid& topic, const MetadataImage& image) {
  work.deleted_topics.push_back(topic);
  for (std::int32_t index = 0; index < std::ssize(image.partitions(topic)); ++index) {
    work.partitions.push_back({topic, PartitionId(index)});
  }
}

bool is_share_work_running(const ModernGroup& group, GroupTime now) {
  return group.share_work && group.share_work->deadline > now.monotonic;
}

GroupStatus check_share_group_idle(const ModernGroup& group, GroupTime now) {
  if (!group.members().empty()) {
    return {GroupError::kNonEmptyGroup};
  }
  return {is_share_work_running(group, now) ? GroupError::kCoordinatorLoadInProgress
                                            : GroupError::kNone};
}

ShareStateWork start_share_work(ModernGroups& groups, ModernGroup& group, ShareStateWork work,
                                GroupTime now) {
  work.epoch = group.epoch();
  work.number = groups.random_number();
  group.share_work = ModernGroup::RunningWork{work.number, now.monotonic + kShareWorkTimeout};
  return work;
}

}  // namespace

void track_share_topics(GroupUpdate& update) {
  const TopicNames names = update.group().subscribed_topics();
  ShareTopics topics;
  update.groups().host().read_metadata([&](const MetadataImage& image) {
    topics = without_deleted_topics(update.group().get<ShareTopics>(), image);
    for (const std::string& name : names) {
      if (const TopicImage* topic = image.find(name)) {
        track_share_topic(topics, *topic);
      }
    }
  });
  put_share_topics(update, std::move(topics));
}

bool has_share_state(const ModernGroup& group, const GroupHost& host) {
  return existing_share_topics(group, host) != ShareTopics();
}

std::vector<TopicIdPartition> initialized_partitions(const ModernGroup& group,
                                                     const GroupHost& host) {
  return flatten_share_topics(existing_share_topics(group, host).initialized);
}

std::optional<ShareStateWork> begin_share_initialization(ModernGroups& groups, ModernGroup& group,
                                                         GroupTime now) {
  const ShareTopicMap& initializing = group.get<ShareTopics>().initializing;
  if (initializing.empty() || is_share_work_running(group, now)) {
    return std::nullopt;
  }
  return start_share_work(groups, group, {.partitions = flatten_share_topics(initializing)}, now);
}

ShareWorkAnswer begin_share_reset(ModernGroups& groups, const std::string& id,
                                  const std::vector<TopicIdPartition>& partitions, GroupTime now) {
  if (id.empty()) {
    return {{GroupError::kInvalidGroupId}};
  }
  if (GroupStatus status = groups.require(id, GroupType::kShare);
      !status.ok() && (groups.find(id) != nullptr || groups.is_classic(id))) {
    return {std::move(status)};
  }
  GroupUpdate update(groups, id, GroupType::kShare, now);
  ModernGroup& group = update.group();
  if (GroupStatus status = check_share_group_idle(group, now); !status.ok()) {
    return {std::move(status)};
  }
  update_group_epoch(update, EpochChange::kAlways);  // the state epoch has to rise
  ShareTopics topics = group.get<ShareTopics>();
  groups.host().read_metadata([&](const MetadataImage& image) {
    for (const TopicIdPartition& partition : partitions) {
      if (const TopicImage* topic = image.find(partition.topic_id)) {
        if (topics.deleting.contains(topic->id)) {
          track_share_topic(topics, *topic);
        }
        take_share_partition(topics.initialized, partition);
        add_share_partition(topics.initializing, partition, topic->name);
      }
    }
  });
  put_share_topics(update, std::move(topics));
  if (GroupStatus status = update.commit(); !status.ok()) {
    return {std::move(status)};
  }
  return {{}, start_share_work(groups, group, {.partitions = partitions}, now)};
}

ShareWorkAnswer begin_share_deletion(ModernGroups& groups, const std::string& id,
                                     const std::optional<std::vector<Uuid>>& topics,
                                     GroupTime now) {
  if (GroupStatus status = groups.require(id, GroupType::kShare); !status.ok()) {
    return {std::move(status)};
  }
  GroupUpdate update(groups, id, GroupType::kShare, now);
  ModernGroup& group = update.group();
  if (GroupStatus status = check_share_group_idle(group, now); !status.ok()) {
    return {std::move(status)};
  }
  ShareTopics known = existing_share_topics(group, groups.host());
  const std::set<Uuid> asked = topics ? std::set(topics->begin(), topics->end()) : std::set<Uuid>();
  const auto is_asked = [&](const auto& topic) { return !topics || asked.contains(topic.first); };
  for (ShareTopicMap* source : {&known.initializing, &known.initialized}) {
    for (const auto& topic : *source) {
      if (is_asked(topic)) {
        known.deleting[topic.first] = topic.second.name;
      }
    }
    std::erase_if(*source, is_asked);
  }
  ShareStateWork work;
  groups.host().read_metadata([&](const MetadataImage& image) {
    for (const auto& topic : known.deleting) {
      if (is_asked(topic)) {
        add_share_deletion(work, topic.first, image);
      }
    }
  });
  put_share_topics(update, std::move(known));
  if (GroupStatus status = update.commit(); !status.ok() || work.deleted_topics.empty()) {
    return {std::move(status)};
  }
  return {{}, start_share_work(groups, group, std::move(work), now)};
}

GroupStatus finish_share_work(ModernGroups& groups, const std::string& id,
                              const ShareStateWork& work, std::int16_t code, GroupTime now) {
  ModernGroup* group = groups.find(id);
  if (group == nullptr || !group->share_work || group->share_work->number != work.number) {
    return {GroupError::kNotCoordinator};  // the group was loaded again, or other work has begun
  }
  group->share_work.reset();
  if (code != protocol::error::kNone) {
    return {};
  }
  ShareTopics topics = group->get<ShareTopics>();
  for (const Uuid& topic : work.deleted_topics) {
    topics.deleting.erase(topic);
  }
  if (work.deleted_topics.empty()) {
    for (const TopicIdPartition& partition : work.partitions) {
      if (const auto name = take_share_partition(topics.initializing, partition)) {
        add_share_partition(topics.initialized, partition, *name);
      }
    }
  }
  GroupUpdate update(groups, id, GroupType::kShare, now);
  put_share_topics(update, std::move(topics));
  return update.commit();
}

}  // namespace weir::log
