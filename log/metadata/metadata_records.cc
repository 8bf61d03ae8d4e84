#include "log/metadata/metadata_records.h"

#include "log/protocol/record_codec.h"
#include "log/record/wire.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::uint32_t kFrameVersion = 1;
constexpr std::int32_t kNoLeaderChange = -2;

template <class Message>
std::string in_frame(const Message& message, std::int16_t version = 0) {
  WireWriter out;
  out.uvarint(kFrameVersion);
  out.uvarint(static_cast<std::uint64_t>(Message::kInfo.key));
  out.uvarint(static_cast<std::uint64_t>(version));
  out.raw(protocol::encode_record(message, version));
  return out.take();
}

std::string encode_one(const RegisterBrokerMetadataRecord& record) {
  protocol::RegisterBrokerRecord message{.broker_id = record.broker_id,
                                         .incarnation_id = record.incarnation_id,
                                         .broker_epoch = record.broker_epoch,
                                         .fenced = record.fenced};
  if (!record.directory.is_zero()) {
    message.log_dirs.push_back(record.directory);
  }
  return in_frame(message, 4);
}
std::string encode_one(const TopicMetadataRecord& record) {
  return in_frame(protocol::TopicRecord{record.name, record.topic_id});
}
std::string encode_one(const PartitionMetadataRecord& record) {
  const protocol::PartitionRecord message{.partition_id = record.partition_id.value(),
                                          .topic_id = record.topic_id,
                                          .replicas = {record.leader},
                                          .isr = {record.leader},
                                          .leader = record.leader,
                                          .leader_epoch = record.leader_epoch.value(),
                                          .partition_epoch = record.partition_epoch,
                                          .directories = {record.directory}};
  return in_frame(message, 1);
}
std::string encode_one(const ConfigMetadataRecord& record) {
  return in_frame(protocol::ConfigRecord{record.resource_type, record.resource_name, record.name,
                                         record.value});
}
std::string encode_one(const PartitionChangeMetadataRecord& record) {
  return in_frame(
      protocol::PartitionChangeRecord{.partition_id = record.partition_id.value(),
                                      .topic_id = record.topic_id,
                                      .leader = record.leader.value_or(kNoLeaderChange)});
}
std::string encode_one(const RemoveTopicMetadataRecord& record) {
  return in_frame(protocol::RemoveTopicRecord{record.topic_id});
}
std::string encode_one(const FeatureLevelMetadataRecord& record) {
  return in_frame(protocol::FeatureLevelRecord{record.name, record.level});
}
std::string encode_one(const ProducerIdsMetadataRecord& record) {
  return in_frame(protocol::ProducerIdsRecord{record.broker_id, record.broker_epoch,
                                              record.next_producer_id.value()});
}
std::string encode_one(const AccessControlEntryMetadataRecord& record) {
  const Acl& acl = record.acl;
  return in_frame(protocol::AccessControlEntryRecord{
      record.id, acl.resource_type, acl.resource_name, acl.pattern_type, acl.principal, acl.host,
      acl.operation, acl.permission_type});
}
std::string encode_one(const RemoveAccessControlEntryMetadataRecord& record) {
  return in_frame(protocol::RemoveAccessControlEntryRecord{record.id});
}
std::string encode_one(const OtherMetadataRecord& /*record*/) {
  WEIR_ASSERT(false);
  return {};
}

Uuid first_directory(const std::vector<Uuid>& directories) {
  return directories.empty() ? Uuid() : directories.front();
}

RegisterBrokerMetadataRecord from_message(const protocol::RegisterBrokerRecord& message) {
  return {message.broker_id, message.incarnation_id, message.broker_epoch, message.fenced,
          first_directory(message.log_dirs)};
}
TopicMetadataRecord from_message(const protocol::TopicRecord& message) {
  return {message.name, message.topic_id};
}
PartitionMetadataRecord from_message(const protocol::PartitionRecord& message) {
  return {PartitionId(message.partition_id),
          message.topic_id,
          message.leader,
          LeaderEpoch(message.leader_epoch),
          message.partition_epoch,
          first_directory(message.directories)};
}
ConfigMetadataRecord from_message(const protocol::ConfigRecord& message) {
  return {message.resource_type, message.resource_name, message.name, message.value};
}
PartitionChangeMetadataRecord from_message(const protocol::PartitionChangeRecord& message) {
  return {PartitionId(message.partition_id), message.topic_id,
          message.leader == kNoLeaderChange ? std::nullopt : std::optional(message.leader)};
}
RemoveTopicMetadataRecord from_message(const protocol::RemoveTopicRecord& message) {
  return {message.topic_id};
}
FeatureLevelMetadataRecord from_message(const protocol::FeatureLevelRecord& message) {
  return {message.name, message.feature_level};
}
ProducerIdsMetadataRecord from_message(const protocol::ProducerIdsRecord& message) {
  return {message.broker_id, message.broker_epoch, ProducerId(message.next_producer_id)};
}
AccessControlEntryMetadataRecord from_message(const protocol::AccessControlEntryRecord& message) {
  return {message.id,
          {message.resource_type, message.resource_name, message.pattern_type, message.principal,
           message.host, message.operation, message.permission_type}};
}
RemoveAccessControlEntryMetadataRecord from_message(
    const protocol::RemoveAccessControlEntryRecord& message) {
  return {message.id};
}

// Decodes the message that has this type. An unknown version is read as the latest known one.
template <class Message, class... Others>
Result<MetadataRecord> decode_one_of(std::uint32_t type, std::uint32_t version, ByteView body) {
  if (std::cmp_equal(type, Message::kInfo.key)) {
    const auto known = std::min(version, std::uint32_t{Message::kInfo.version_max});
    if (const auto message =
            protocol::decode_record<Message>(body, static_cast<std::int16_t>(known))) {
      return MetadataRecord(from_message(*message));
    }
    return Error(Errc::kCorrupt,
                 fmt::format("metadata record of type {} version {} is too short", type, version));
  }
  if constexpr (sizeof...(Others) > 0) {
    return decode_one_of<Others...>(type, version, body);
  } else {
    return MetadataRecord(OtherMetadataRecord{type});
  }
}

}  // namespace

std::string encode_metadata_record(const MetadataRecord& record) {
  return std::visit([](const auto& one) { return encode_one(one); }, record);
}

Result<MetadataRecord> decode_metadata_record(ByteView value) {
  WireReader in(value);
  const std::uint32_t frame = in.uvarint();
  const std::uint32_t type = in.uvarint();
  const std::uint32_t version = in.uvarint();
  if (!in.ok()) {
    return Error(Errc::kCorrupt, "metadata record ends inside its frame");
  }
  if (frame != kFrameVersion) {
    return Error(Errc::kUnsupported,
                 fmt::format("metadata record has frame version {}, this program reads {}", frame,
                             kFrameVersion));
  }
  return decode_one_of<
      protocol::RegisterBrokerRecord, protocol::TopicRecord, protocol::PartitionRecord,
      protocol::ConfigRecord, protocol::PartitionChangeRecord, protocol::RemoveTopicRecord,
      protocol::FeatureLevelRecord, protocol::ProducerIdsRecord, protocol::AccessControlEntryRecord,
      protocol::RemoveAccessControlEntryRecord>(type, version, in.raw(in.left()));
}

}  // namespace weir::log
