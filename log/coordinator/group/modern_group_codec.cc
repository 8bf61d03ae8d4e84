#include "log/coordinator/group/modern_group_codec.h"

#include "log/format/protocol/record_codec.h"

#include <utility>

namespace weir::log {
namespace {

// A record type: its key, its value, and the entry that it stores.
template <GroupType Type, class KeyMessage, class ValueMessage, class StoredEntry>
struct GroupRecordType {
  static constexpr GroupType kGroupType = Type;
  using Key = KeyMessage;
  using Value = ValueMessage;
  using Entry = StoredEntry;
};

template <class Key, class Value, class Entry>
using ConsumerRecordType = GroupRecordType<GroupType::kConsumer, Key, Value, Entry>;
template <class Key, class Value, class Entry>
using ShareRecordType = GroupRecordType<GroupType::kShare, Key, Value, Entry>;

using GroupRecordTypes = std::tuple<
    ConsumerRecordType<protocol::ConsumerGroupMetadataKey, protocol::ConsumerGroupMetadataValue,
                       GroupEpoch>,
    ConsumerRecordType<protocol::ConsumerGroupMemberMetadataKey,
                       protocol::ConsumerGroupMemberMetadataValue, MemberMetadata>,
    ConsumerRecordType<protocol::ConsumerGroupTargetAssignmentMetadataKey,
                       protocol::ConsumerGroupTargetAssignmentMetadataValue, TargetEpoch>,
    ConsumerRecordType<protocol::ConsumerGroupTargetAssignmentMemberKey,
                       protocol::ConsumerGroupTargetAssignmentMemberValue, MemberTarget>,
    ConsumerRecordType<protocol::ConsumerGroupCurrentMemberAssignmentKey,
                       protocol::ConsumerGroupCurrentMemberAssignmentValue, MemberAssignment>,
    ConsumerRecordType<protocol::ConsumerGroupRegularExpressionKey,
                       protocol::ConsumerGroupRegularExpressionValue, ResolvedRegex>,
    ShareRecordType<protocol::ShareGroupMetadataKey, protocol::ShareGroupMetadataValue, GroupEpoch>,
    ShareRecordType<protocol::ShareGroupMemberMetadataKey, protocol::ShareGroupMemberMetadataValue,
                    MemberMetadata>,
    ShareRecordType<protocol::ShareGroupTargetAssignmentMetadataKey,
                    protocol::ShareGroupTargetAssignmentMetadataValue, TargetEpoch>,
    ShareRecordType<protocol::ShareGroupTargetAssignmentMemberKey,
                    protocol::ShareGroupTargetAssignmentMemberValue, MemberTarget>,
    ShareRecordType<protocol::ShareGroupCurrentMemberAssignmentKey,
                    protocol::ShareGroupCurrentMemberAssignmentValue, MemberAssignment>,
    ShareRecordType<protocol::ShareGroupStatePartitionMetadataKey,
                    protocol::ShareGroupStatePartitionMetadataValue, ShareTopics>>;

template <class Visit>
void for_each_group_record_type(const Visit& visit) {
  std::apply([&visit](auto... type) { (visit(type), ...); }, GroupRecordTypes());
}

// The field after the group id, or null.
template <class Key>
std::string* entry_key_of(Key& key) {
  if constexpr (requires { key.member_id; }) {
    return &key.member_id;
  } else if constexpr (requires { key.regular_expression; }) {
    return &key.regular_expression;
  } else {
    return nullptr;
  }
}

// Requires: partitions are added in ascending order.
template <class Topic>
Topic& add_stored_partition(std::vector<Topic>& topics, const TopicIdPartition& partition) {
  if (topics.empty() || topics.back().topic_id != partition.topic_id) {
    topics.emplace_back().topic_id = partition.topic_id;
  }
  topics.back().partitions.push_back(partition.partition.value());
  return topics.back();
}

template <class Topic>
void store_partition_epochs(const PartitionEpochs& epochs, std::vector<Topic>& topics) {
  for (const auto& [partition, epoch] : epochs) {
    Topic& topic = add_stored_partition(topics, partition);
    if constexpr (requires { topic.assignment_epochs; }) {
      (topic.assignment_epochs ? *topic.assignment_epochs : topic.assignment_epochs.emplace())
          .push_back(epoch);
    }
  }
}

// Kafka before 4.3 stored no epochs. `member_epoch` then takes their place.
template <class Topic>
PartitionEpochs load_partition_epochs(const std::vector<Topic>& topics, std::int32_t member_epoch) {
  PartitionEpochs epochs;
  for (const Topic& topic : topics) {
    for (std::size_t i = 0; i < topic.partitions.size(); ++i) {
      std::int32_t epoch = std::max(member_epoch, 0);
      if constexpr (requires { topic.assignment_epochs; }) {
        if (topic.assignment_epochs && topic.assignment_epochs->size() == topic.partitions.size()) {
          epoch = (*topic.assignment_epochs)[i];
        }
      }
      epochs[{topic.topic_id, PartitionId(topic.partitions[i])}] = epoch;
    }
  }
  return epochs;
}

template <class Value>
void store_entry(const GroupEpoch& entry, Value& value) {
  value.epoch = entry.epoch;
  value.metadata_hash = entry.metadata_hash;
}
template <class Value>
void load_entry(const Value& value, GroupEpoch& entry) {
  entry = {value.epoch, value.metadata_hash};
}

template <class Value>
void store_entry(const TargetEpoch& entry, Value& value) {
  value.assignment_epoch = entry.epoch;
  value.assignment_timestamp = entry.timestamp;
}
template <class Value>
void load_entry(const Value& value, TargetEpoch& entry) {
  entry = {value.assignment_epoch, value.assignment_timestamp};
}

template <class Value>
void store_entry(const MemberMetadata& entry, Value& value) {
  value.rack_id = entry.rack;
  value.client_id = entry.client_id;
  value.client_host = entry.client_host;
  value.subscribed_topic_names.assign(entry.topics.begin(), entry.topics.end());
  if constexpr (requires { value.instance_id; }) {
    value.instance_id = entry.instance_id;
    value.subscribed_topic_regex = entry.regex;
    value.rebalance_timeout_ms = entry.rebalance_timeout_ms;
    value.server_assignor = entry.assignor;
    value.classic_member_metadata.reset();
    if (entry.is_classic()) {
      auto& classic =
          value.classic_member_metadata.emplace(typename Value::ClassicMemberMetadata());
      classic.session_timeout_ms = entry.session_timeout_ms;
      for (const GroupProtocol& offered : entry.protocols) {
        classic.supported_protocols.push_back({offered.name, {offered.metadata}});
      }
    }
  }
}
template <class Value>
void load_entry(const Value& value, MemberMetadata& entry) {
  entry.rack = value.rack_id;
  entry.client_id = value.client_id;
  entry.client_host = value.client_host;
  entry.topics = {value.subscribed_topic_names.begin(), value.subscribed_topic_names.end()};
  if constexpr (requires { value.instance_id; }) {
    entry.instance_id = value.instance_id;
    entry.regex = value.subscribed_topic_regex.value_or("");
    entry.rebalance_timeout_ms = value.rebalance_timeout_ms;
    entry.assignor = value.server_assignor;
    if (value.classic_member_metadata) {
      entry.session_timeout_ms = value.classic_member_metadata->session_timeout_ms;
      for (const auto& offered : value.classic_member_metadata->supported_protocols) {
        entry.protocols.push_back({offered.name, offered.metadata.data});
      }
    }
  }
}

template <class Value>
void store_entry(const MemberTarget& entry, Value& value) {
  for (const TopicIdPartition& partition : entry.partitions) {
    add_stored_partition(value.topic_partitions, partition);
  }
}
template <class Value>
void load_entry(const Value& value, MemberTarget& entry) {
  entry.partitions = partitions_of(load_partition_epochs(value.topic_partitions, 0));
}

template <class Value>
void store_entry(const MemberAssignment& entry, Value& value) {
  value.member_epoch = entry.epoch;
  value.previous_member_epoch = entry.previous_epoch;
  value.state = static_cast<std::int8_t>(entry.state);
  store_partition_epochs(entry.assigned, value.assigned_partitions);
  if constexpr (requires { value.partitions_pending_revocation; }) {
    store_partition_epochs(entry.revoking, value.partitions_pending_revocation);
  }
}
template <class Value>
void load_entry(const Value& value, MemberAssignment& entry) {
  entry.epoch = value.member_epoch;
  entry.previous_epoch = value.previous_member_epoch;
  entry.state = static_cast<MemberState>(value.state);
  if constexpr (requires { value.partitions_pending_revocation; }) {
    entry.assigned = load_partition_epochs(value.assigned_partitions, entry.epoch);
    entry.revoking = load_partition_epochs(value.partitions_pending_revocation, entry.epoch);
  } else {
    entry.assigned = load_partition_epochs(value.assigned_partitions, 0);
  }
}

// The version is an offset of Kafka's metadata log. With 0, Kafka matches the expression again.
void store_entry(const ResolvedRegex& entry, protocol::ConsumerGroupRegularExpressionValue& value) {
  value = {{entry.topics.begin(), entry.topics.end()}, 0, entry.timestamp};
}
void load_entry(const protocol::ConsumerGroupRegularExpressionValue& value, ResolvedRegex& entry) {
  entry = {{value.topics.begin(), value.topics.end()}, value.timestamp};
}

void store_entry(const ShareTopics& entry, protocol::ShareGroupStatePartitionMetadataValue& value) {
  const auto store = [](const std::map<Uuid, ShareTopics::Topic>& topics, auto& stored) {
    for (const auto& [id, topic] : topics) {
      stored.push_back({id, topic.name, {topic.partitions.begin(), topic.partitions.end()}});
    }
  };
  store(entry.initializing, value.initializing_topics);
  store(entry.initialized, value.initialized_topics);
  for (const auto& [id, name] : entry.deleting) {
    value.deleting_topics.push_back({id, name});
  }
}
void load_entry(const protocol::ShareGroupStatePartitionMetadataValue& value, ShareTopics& entry) {
  const auto load = [](const auto& stored, std::map<Uuid, ShareTopics::Topic>& topics) {
    for (const auto& topic : stored) {
      topics[topic.topic_id] = {topic.topic_name,
                                {topic.partitions.begin(), topic.partitions.end()}};
    }
  };
  load(value.initializing_topics, entry.initializing);
  load(value.initialized_topics, entry.initialized);
  for (const auto& topic : value.deleting_topics) {
    entry.deleting[topic.topic_id] = topic.topic_name;
  }
}

// `key` is without its prefix.
template <class Type>
Result<std::optional<StoredGroupChange>> decode_change_of(ByteView key,
                                                          std::optional<ByteView> value) {
  using Value = typename Type::Value;
  auto message = protocol::decode_record<typename Type::Key>(key, 0);
  if (!message) {
    return Error(Errc::kCorrupt, fmt::format("{} is too short", Type::Key::kInfo.name));
  }
  typename Type::Entry entry;
  if (value) {
    WEIR_TRY_ASSIGN(const Value stored, protocol::decode_value<Value>(*value, Value::kInfo.name));
    load_entry(stored, entry);
  }
  const std::string* entry_key = entry_key_of(*message);
  return std::optional(
      StoredGroupChange{message->group_id,
                        Type::kGroupType,
                        {entry_key != nullptr ? *entry_key : "", std::move(entry), !value}});
}

}  // namespace

GroupRecord encode_group_change(const std::string& group, GroupType type,
                                const GroupChange& change) {
  GroupRecord record;
  for_each_group_record_type([&]<class Type>(Type /*tag*/) {
    const auto* entry = std::get_if<typename Type::Entry>(&change.entry);
    if (entry == nullptr || type != Type::kGroupType) {
      return;
    }
    typename Type::Key key;
    key.group_id = group;
    if (std::string* entry_key = entry_key_of(key)) {
      *entry_key = change.key;
    }
    record.key = protocol::encode_key(key);
    if (!change.is_tombstone) {
      typename Type::Value value;
      store_entry(*entry, value);
      record.value = protocol::encode_value(value, 0);
    }
  });
  WEIR_ASSERT(!record.key.empty());
  return record;
}

Result<std::optional<StoredGroupChange>> decode_group_change(ByteView key,
                                                             std::optional<ByteView> value) {
  const std::optional<std::int16_t> record_type = protocol::take_prefix(key);
  if (!record_type) {
    return Error(Errc::kCorrupt, "offsets record has a key of fewer than two bytes");
  }
  Result<std::optional<StoredGroupChange>> decoded = std::optional<StoredGroupChange>();
  for_each_group_record_type([&]<class Type>(Type /*tag*/) {
    if (*record_type == Type::Key::kInfo.key) {
      decoded = decode_change_of<Type>(key, value);
    }
  });
  return decoded;
}

GroupRecord partition_metadata_tombstone(const std::string& group) {
  return {protocol::encode_key(protocol::ConsumerGroupPartitionMetadataKey{group}), std::nullopt};
}

}  // namespace weir::log
