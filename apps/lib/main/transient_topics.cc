#include "apps/lib/main/transient_topics.h"

#include <algorithm>
#include <utility>

namespace weir::main_program {
namespace {

Error not_on_files(const std::string& action) {
  return {Errc::kUnsupported, "a run on files cannot " + action + "; run it on a data directory"};
}

}  // namespace

Error no_transient_topic(const std::string& name) {
  return {Errc::kUnknownTopic, "topic " + name + " does not exist"};
}

TransientTopics::Topic* TransientTopics::find(const std::string& name) {
  const auto found = topics_.find(name);
  return found == topics_.end() ? nullptr : &found->second;
}

Result<Spool*> TransientTopics::partition(const TopicPartition& partition) {
  Topic* const topic = find(partition.topic);
  const auto index = static_cast<std::size_t>(partition.partition.value());
  if (topic == nullptr || index >= topic->partitions.size()) {
    return no_transient_topic(partition.to_string());
  }
  return &topic->partitions[index];
}

TransientTopics::Topic& TransientTopics::insert(const TopicSpec& spec) {
  Topic& topic = topics_[spec.name];
  topic.description = {
      .name = spec.name, .id = {}, .partitions = spec.partitions, .config = spec.config};
  topic.partitions.resize(static_cast<std::size_t>(spec.partitions), Spool(space_));
  return topic;
}

void TransientTopics::add(const std::string& name, std::int32_t partitions,
                          std::vector<Spool> records) {
  const MutexLock lock(mutex);
  Topic& topic = topics_.contains(name) ? topics_[name] : insert({name, partitions, {}});
  std::ranges::move(records, topic.partitions.begin());
}

void TransientTopics::create_on_write() {
  const MutexLock lock(mutex);
  created_on_write_.emplace();
}

std::vector<std::string> TransientTopics::created_on_write() {
  const MutexLock lock(mutex);
  return created_on_write_.value_or(std::vector<std::string>());
}

// Weir's own topics get their settings from their writers.
TransientTopics::Topic* TransientTopics::find_for_writing(const std::string& name) {
  if (topics_.contains(name) || !created_on_write_.has_value() || name.starts_with("__")) {
    return find(name);
  }
  created_on_write_->push_back(name);
  return &insert({name, 1, {}});
}

void TransientTopics::borrow(TopicDescription topic) {
  const MutexLock lock(mutex);
  Topic& borrowed = insert({topic.name, topic.partitions, {}});
  borrowed.description = std::move(topic);
}

void TransientTopics::set_ranges(OffsetRanges ranges) {
  const MutexLock lock(mutex);
  ranges_ = std::make_shared<const OffsetRanges>(std::move(ranges));
}

std::shared_ptr<const OffsetRanges> TransientTopics::ranges() {
  const MutexLock lock(mutex);
  return ranges_;
}

void TransientTopics::commit(const std::string& group, std::span<const PartitionOffset> offsets) {
  const MutexLock lock(mutex);
  for (const auto& [partition, offset] : offsets) {
    groups_[group][partition] = offset;
  }
}

Result<TopicDescription> TransientTopics::create_topic(const TopicSpec& spec) {
  const MutexLock lock(mutex);
  if (topics_.contains(spec.name)) {
    return Error(Errc::kTopicExists, "topic " + spec.name + " exists");
  }
  Topic& topic = insert(spec);
  topic.is_changelog = spec.name.ends_with("-changelog");
  return topic.description;
}

Result<std::vector<TopicDescription>> TransientTopics::list_topics() {
  const MutexLock lock(mutex);
  std::vector<TopicDescription> descriptions;
  descriptions.reserve(topics_.size());
  for (const auto& [name, topic] : topics_) {
    descriptions.push_back(topic.description);
  }
  return descriptions;
}

Result<TopicDescription> TransientTopics::describe_topic(const std::string& name) {
  const MutexLock lock(mutex);
  const Topic* const topic = find(name);
  return topic == nullptr ? Result<TopicDescription>(no_transient_topic(name)) : topic->description;
}

Status TransientTopics::delete_topic(const std::string& name) {
  return not_on_files("delete topic " + name);
}

// A changelog starts at 0, so that a restore fails at its first record instead of skipping all.
Result<PartitionOffsets> TransientTopics::offsets(const TopicPartition& partition) {
  const MutexLock lock(mutex);
  if (const auto borrowed = ranges_->find(partition); borrowed != ranges_->end()) {
    const auto [start, end] = borrowed->second;
    return PartitionOffsets{start, end, end, end};
  }
  WEIR_TRY_ASSIGN(const Spool* const spool, this->partition(partition));
  const Offset start = find(partition.topic)->is_changelog ? Offset(0) : spool->start();
  return PartitionOffsets{start, spool->end(), spool->end(), spool->end()};
}

Result<std::optional<Offset>> TransientTopics::offset_for_time(const TopicPartition& partition,
                                                               Timestamp /*time*/) {
  return not_on_files("search " + partition.to_string() + " by time");
}

Result<std::optional<Offset>> TransientTopics::epoch_end_offset(const TopicPartition& /*partition*/,
                                                                LeaderEpoch /*epoch*/) {
  return std::optional<Offset>();
}

Result<std::optional<Offset>> TransientTopics::tombstone_horizon(
    const TopicPartition& /*partition*/) {
  return std::optional(Offset(0));
}

Status TransientTopics::delete_records(const TopicPartition& partition, Offset before) {
  const MutexLock lock(mutex);
  WEIR_TRY_ASSIGN(Spool* const spool, this->partition(partition));
  spool->drop_before(before == kNoOffset ? spool->end() : before);
  return {};
}

Status TransientTopics::grow_topic(const std::string& name, std::int32_t /*partitions*/,
                                   OrderedGrowth /*ordered*/) {
  return not_on_files("grow topic " + name);
}

Status TransientTopics::alter_topic(const std::string& name, const TopicConfig& set,
                                    const std::vector<std::string>& remove) {
  const MutexLock lock(mutex);
  Topic* const topic = find(name);
  if (topic == nullptr) {
    return no_transient_topic(name);
  }
  for (const auto& [key, value] : set) {
    topic->description.config[key] = value;
  }
  for (const std::string& key : remove) {
    topic->description.config.erase(key);
  }
  return {};
}

// Every timestamp is accepted, because finish_input() can stamp results in the future.
Result<std::vector<TopicSetting>> TransientTopics::topic_settings(const std::string& name) {
  WEIR_TRY_ASSIGN(TopicDescription topic, describe_topic(name));
  topic.config["message.timestamp.after.max.ms"] = std::to_string(INT64_MAX);
  std::vector<TopicSetting> settings;
  settings.reserve(topic.config.size());
  for (const auto& [key, value] : topic.config) {
    settings.push_back({key, value, {}, SettingSource::kTopic, {}});
  }
  return settings;
}

Result<std::vector<std::string>> TransientTopics::list_groups() {
  const MutexLock lock(mutex);
  std::vector<std::string> ids;
  ids.reserve(groups_.size());
  for (const auto& [id, offsets] : groups_) {
    ids.push_back(id);
  }
  return ids;
}

Result<std::vector<PartitionOffset>> TransientTopics::group_offsets(const std::string& group) {
  const MutexLock lock(mutex);
  const auto found = groups_.find(group);
  return found == groups_.end()
             ? std::vector<PartitionOffset>()
             : std::vector<PartitionOffset>(found->second.begin(), found->second.end());
}

Status TransientTopics::delete_group_offsets(const std::string& group,
                                             std::span<const TopicPartition> /*partitions*/) {
  return not_on_files("delete the offsets of group " + group);
}

}  // namespace weir::main_program
