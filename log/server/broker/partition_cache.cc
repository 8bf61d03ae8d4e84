#include "log/server/broker/partition_cache.h"

namespace weir::log::broker {

Result<Replica> PartitionCache::open(const std::string& topic, std::int32_t index,
                                     PartitionUse use) {
  Result<Replica> replica = find(topic, index, use);
  if (replica.ok() && use != PartitionUse::kAnyReplica && !replica->is_leader()) {
    return Error(Errc::kClosed, "this node is not the partition's leader; refresh the metadata");
  }
  if (replica.ok() && use == PartitionUse::kLeader && replica->is_cut_off()) {
    return Error(Errc::kClosed, "this node has lost contact with the cluster; ask another node");
  }
  return replica;
}

void PartitionCache::forget_if_outdated() {
  if (const std::uint64_t generation = directory_.topic_generation(); generation != generation_) {
    generation_ = generation;
    topics_.clear();
    names_.clear();
  }
}

Result<std::string> PartitionCache::name_of(const Uuid& topic_id) {
  forget_if_outdated();
  if (const auto known = names_.find(topic_id); known != names_.end()) {
    return known->second;
  }
  if (!mode_.has_caught_up()) {
    return Error(Errc::kClosed, "this node has not caught up with the cluster yet");
  }
  std::string name = directory_.metadata().read([&topic_id](const MetadataImage& image) {
    const TopicImage* const found = image.find(topic_id);
    return found == nullptr ? std::string() : found->name;
  });
  if (name.empty()) {
    return Error(Errc::kUnknownTopic, "no topic has this ID");
  }
  names_.emplace(topic_id, name);
  return name;
}

Result<Replica> PartitionCache::find(const std::string& topic, std::int32_t index,
                                     PartitionUse use) {
  forget_if_outdated();
  const bool appends = use == PartitionUse::kAppend;
  if (const auto slots = topics_.find(topic); slots != topics_.end()) {
    const auto slot = slots->second.find(index);
    if (slot != slots->second.end() && (slot->second.can_append || !appends)) {
      Replica cached{slot->second.log.lock(), slot->second.view};
      // A view ends with its leader epoch.
      if (cached.log != nullptr && (cached.view == nullptr || cached.view->health().ok())) {
        return cached;
      }
    }
  }
  // The directory's error for an unknown topic is expensive, because it suggests a similar name.
  if (!exists(topic, index)) {
    return Error(Errc::kUnknownTopic, "the partition does not exist");
  }
  Result<Replica> opened = mode_.open({topic, PartitionId(index)}, use);
  if (opened.ok()) {
    topics_[topic][index] = {opened->log, opened->view, appends};
  }
  return opened;
}

bool PartitionCache::exists(const std::string& topic, std::int32_t index) const {
  constexpr std::size_t kTopicNameBytesMax = 249;
  if (topic.size() > kTopicNameBytesMax) {
    return false;
  }
  return !mode_.has_caught_up() || directory_.metadata().read([&](const MetadataImage& image) {
    const TopicImage* found = image.find(topic);
    return found != nullptr && index >= 0 && index < found->partitions;
  });
}

}  // namespace weir::log::broker
