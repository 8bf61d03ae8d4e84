#include "log/coordinator/group/shard_offsets.h"

#include <algorithm>
#include <utility>

namespace weir::log {

void ShardOffsets::commit(const std::string& group, const std::vector<PartitionOffset>& offsets,
                          const CommitOptions& options, Done<> done) {
  if (offsets.empty()) {
    done(protocol::error::kNone);
    return;
  }
  const Timestamp committed_at = log_.now();
  const Timestamp written_at = host_.is_replicated() ? host_.clock.now() : committed_at;
  BatchBuilder builder(kOffsetsBatchBytesMax);
  if (options.adds_group_record) {
    const std::string key = encode_group_key(group);
    const std::string value = encode_empty_group_value(committed_at);
    builder.append({ByteView(key), ByteView(value), written_at, {}});  // the first always fits
  }
  std::vector<TopicPartition> partitions;
  for (const auto& [partition, committed] : offsets) {
    const Uuid topic_id = host_.topic_id(partition.topic);
    if (topic_id.is_zero()) {
      done(protocol::error::kUnknownTopicOrPartition);
      return;
    }
    const std::string key = encode_offset_key({group, partition});
    const std::string value = encode_offset_value({committed, committed_at, topic_id});
    if (!builder.append({ByteView(key), ByteView(value), written_at, {}})) {
      done(protocol::error::kInvalidCommitOffsetSize);
      return;
    }
    partitions.push_back(partition);
  }
  while (!appended_.empty() && appended_.front().end <= log_.position()) {
    appended_.pop_front();
  }
  const Offset end =
      log_.append(builder.seal(options.producer), kShardWriteTimeout, std::move(done));
  if (end == kNoOffset) {
    return;
  }
  appended_.push_back({end, group, std::move(partitions), options.producer.id != kNoProducerId});
  if (options.adds_group_record) {
    table_.known_groups.insert(group);
  }
}

void ShardOffsets::forget(const std::string& group, const std::vector<TopicPartition>& partitions,
                          Done<> done) {
  BatchBuilder builder(kOffsetsBatchBytesMax);
  for (const TopicPartition& partition : partitions) {
    const std::string key = encode_offset_key({group, partition});
    if (!builder.append({ByteView(key), {}, host_.clock.now(), {}})) {
      done(protocol::error::kInvalidCommitOffsetSize);
      return;
    }
  }
  if (builder.empty()) {
    log_.catch_up(std::move(done));
  } else {
    log_.append(builder.seal(), kShardWriteTimeout, std::move(done));
  }
}

void ShardOffsets::forget_deleted_topics(const std::vector<MetadataDelta::Removed>& removed) {
  for (const auto& [group, entries] : table_.groups) {
    std::vector<TopicPartition> stale;
    for (const auto& [partition, entry] : entries) {
      const bool is_gone =
          entry.value.topic_id.is_zero()
              ? std::ranges::count(removed, partition.topic, &MetadataDelta::Removed::name) > 0
              : !counts(partition, entry);
      // A tombstone would also delete a newer offset, which can be of a new topic of that name.
      if (is_gone && !table_.is_pending(group, partition) &&
          !in_flight(group).contains(partition)) {
        stale.push_back(partition);
      }
    }
    if (!stale.empty()) {
      forget(group, stale, [](ErrorCode /*the next check tries again*/) {});
    }
  }
}

bool ShardOffsets::counts(const TopicPartition& partition, const OffsetTable::Entry& entry) const {
  const Uuid& committed_under = entry.value.topic_id;
  return committed_under.is_zero() || committed_under == host_.topic_id(partition.topic);
}

FetchedOffsets ShardOffsets::fetch(const OffsetQuery& query) const {
  FetchedOffsets fetched;
  if (query.partitions) {
    for (const TopicPartition& partition : *query.partitions) {
      fetched.try_emplace(partition);
    }
  }
  if (const auto found = table_.groups.find(query.group); found != table_.groups.end()) {
    for (const auto& [partition, entry] : found->second) {
      if ((!query.partitions || fetched.contains(partition)) && counts(partition, entry)) {
        fetched[partition].committed = entry.value.committed;
      }
    }
  }
  if (query.require_stable) {
    mark_unstable(query.group, fetched);
  }
  return fetched;
}

void ShardOffsets::mark_unstable(const std::string& group, FetchedOffsets& fetched) const {
  for (auto& [partition, offset] : fetched) {
    offset.is_unstable = table_.is_pending(group, partition);
  }
  for (const Appended& batch : appended_) {
    if (!batch.is_transactional || batch.end <= log_.position() || batch.group != group) {
      continue;
    }
    for (const TopicPartition& partition : batch.partitions) {
      if (const auto found = fetched.find(partition); found != fetched.end()) {
        found->second.is_unstable = true;
      }
    }
  }
}

bool ShardOffsets::has_offsets(const std::string& group) const {
  const auto found = table_.groups.find(group);
  return found != table_.groups.end() &&
         std::ranges::any_of(found->second, [this](const auto& entry) {
           return counts(entry.first, entry.second);
         });
}

std::vector<std::string> ShardOffsets::groups() const {
  std::vector<std::string> names;
  names.reserve(table_.groups.size());
  for (const auto& [group, entries] : table_.groups) {
    names.push_back(group);
  }
  return names;
}

std::set<TopicPartition> ShardOffsets::in_flight(const std::string& group) const {
  std::set<TopicPartition> partitions;
  for (const Appended& batch : appended_) {
    if (batch.end > log_.position() && batch.group == group) {
      partitions.insert(batch.partitions.begin(), batch.partitions.end());
    }
  }
  return partitions;
}

std::set<TopicPartition> ShardOffsets::written_partitions(const std::string& group) const {
  std::set<TopicPartition> partitions = in_flight(group);
  for (const OffsetTable::Stored& offset : table_.stored(group)) {
    partitions.insert(offset.partition);
  }
  return partitions;
}

}  // namespace weir::log
