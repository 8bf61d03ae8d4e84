#include "log/format/metadata/metadata_records.h"

#include "log/format/protocol/record_codec.h"
#include "log/format/protocol/wire.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::uint32_t kFrameVersion = 1;
constexpr std::int32_t kNoLeaderChange = -2;
constexpr std::int8_t kFence = 1;  // BrokerRegistrationFencingChange
constexpr std::int8_t kUnfence = -1;

template <class Message>
std::string in_frame(const Message& message, std::int16_t version = 0) {
  protocol::WireWriter out(version, Message::kInfo.is_flexible(version),
                           protocol::WireMode::kRecord);
  out.write_varint(kFrameVersion);
  out.write_varint(static_cast<std::uint64_t>(Message::kInfo.key));
  out.write_varint(static_cast<std::uint64_t>(version));
  out.write(message);
  return std::move(out).to_string();
}

std::string encode_one(const RegisterBrokerMetadataRecord& record) {
  protocol::RegisterBrokerRecord message{.broker_id = record.broker_id,
                                         .incarnation_id = record.incarnation_id,
                                         .broker_epoch = record.broker_epoch,
                                         .fenced = record.fenced,
                                         .in_controlled_shutdown = record.in_controlled_shutdown};
  for (const Endpoint& endpoint : record.endpoints) {
    message.end_points.push_back(
        {endpoint.name, endpoint.host, endpoint.port, endpoint.security_protocol});
  }
  if (!record.rack.empty()) {
    message.rack = record.rack;
  }
  if (!record.directory.is_zero()) {
    message.log_dirs.push_back(record.directory);
  }
  return in_frame(message, 4);
}
std::string encode_one(const UnregisterBrokerMetadataRecord& record) {
  return in_frame(protocol::UnregisterBrokerRecord{record.broker_id, record.broker_epoch});
}
std::string encode_one(const BrokerChangeMetadataRecord& record) {
  protocol::BrokerRegistrationChangeRecord message{
      .broker_id = record.broker_id,
      .broker_epoch = record.broker_epoch,
      .in_controlled_shutdown = static_cast<std::int8_t>(record.begins_controlled_shutdown)};
  if (record.fenced) {
    message.fenced = *record.fenced ? kFence : kUnfence;
  }
  return in_frame(message, record.begins_controlled_shutdown ? 1 : 0);
}
std::string encode_one(const TopicMetadataRecord& record) {
  return in_frame(protocol::TopicRecord{record.name, record.topic_id});
}
std::string encode_one(const PartitionMetadataRecord& record) {
  const PartitionImage& state = record.state;
  protocol::PartitionRecord message{.partition_id = record.partition_id.value(),
                                    .topic_id = record.topic_id,
                                    .replicas = state.replicas,
                                    .isr = state.isr,
                                    .removing_replicas = state.removing,
                                    .adding_replicas = state.adding,
                                    .leader = state.leader,
                                    .leader_epoch = state.leader_epoch.value(),
                                    .partition_epoch = state.partition_epoch,
                                    .directories = state.directories};
  if (!state.elr.empty()) {
    message.eligible_leader_replicas = state.elr;
  }
  if (!state.last_known_elr.empty()) {
    message.last_known_elr = state.last_known_elr;
  }
  return in_frame(message, state.elr.empty() && state.last_known_elr.empty() ? 1 : 2);
}
std::string encode_one(const ConfigMetadataRecord& record) {
  return in_frame(protocol::ConfigRecord{record.resource_type, record.resource_name, record.name,
                                         record.value});
}
std::string encode_one(const PartitionChangeMetadataRecord& record) {
  const protocol::PartitionChangeRecord message{.partition_id = record.partition_id.value(),
                                                .topic_id = record.topic_id,
                                                .isr = record.isr,
                                                .leader = record.leader.value_or(kNoLeaderChange),
                                                .replicas = record.replicas,
                                                .removing_replicas = record.removing,
                                                .adding_replicas = record.adding,
                                                .directories = record.directories,
                                                .eligible_leader_replicas = record.elr,
                                                .last_known_elr = record.last_known_elr};
  if (record.elr || record.last_known_elr) {
    return in_frame(message, 2);
  }
  return in_frame(message, record.directories ? 1 : 0);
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
std::string encode_one(const ScramMetadataRecord& record) {
  return in_frame(protocol::UserScramCredentialRecord{record.user,
                                                      record.mechanism,
                                                      {record.salt},
                                                      {record.stored_key},
                                                      {record.server_key},
                                                      record.iterations});
}
std::string encode_one(const RemoveScramMetadataRecord& record) {
  return in_frame(protocol::RemoveUserScramCredentialRecord{record.user, record.mechanism});
}
std::string encode_one(const ClientQuotaMetadataRecord& record) {
  protocol::ClientQuotaRecord message{
      .key = record.key, .value = record.value.value_or(0), .remove = !record.value};
  for (const auto& [type, name] : record.entity) {
    message.entity.push_back({type, name});
  }
  return in_frame(message);
}
std::string encode_one(const OtherMetadataRecord& /*record*/) {
  WEIR_ASSERT(false);
  return {};
}

RegisterBrokerMetadataRecord from_message(const protocol::RegisterBrokerRecord& message) {
  RegisterBrokerMetadataRecord record{
      .broker_id = message.broker_id,
      .incarnation_id = message.incarnation_id,
      .broker_epoch = message.broker_epoch,
      .fenced = message.fenced,
      .directory = message.log_dirs.empty() ? Uuid() : message.log_dirs.front(),
      .in_controlled_shutdown = message.in_controlled_shutdown,
      .rack = message.rack.value_or("")};
  for (const auto& endpoint : message.end_points) {
    record.endpoints.push_back(
        {endpoint.name, endpoint.host, endpoint.port, endpoint.security_protocol});
  }
  return record;
}
UnregisterBrokerMetadataRecord from_message(const protocol::UnregisterBrokerRecord& message) {
  return {message.broker_id, message.broker_epoch};
}
BrokerChangeMetadataRecord from_message(const protocol::BrokerRegistrationChangeRecord& message) {
  return {message.broker_id, message.broker_epoch,
          message.fenced == 0 ? std::nullopt : std::optional(message.fenced == kFence),
          message.in_controlled_shutdown == 1};
}
TopicMetadataRecord from_message(const protocol::TopicRecord& message) {
  return {message.name, message.topic_id};
}
PartitionMetadataRecord from_message(const protocol::PartitionRecord& message) {
  return {PartitionId(message.partition_id),
          message.topic_id,
          {.replicas = message.replicas,
           .directories = message.directories,
           .isr = message.isr,
           .elr = message.eligible_leader_replicas.value_or(NodeIds()),
           .last_known_elr = message.last_known_elr.value_or(NodeIds()),
           .adding = message.adding_replicas,
           .removing = message.removing_replicas,
           .leader = message.leader,
           .leader_epoch = LeaderEpoch(message.leader_epoch),
           .partition_epoch = message.partition_epoch}};
}
ConfigMetadataRecord from_message(const protocol::ConfigRecord& message) {
  return {message.resource_type, message.resource_name, message.name, message.value};
}
PartitionChangeMetadataRecord from_message(const protocol::PartitionChangeRecord& message) {
  return {PartitionId(message.partition_id),
          message.topic_id,
          message.leader == kNoLeaderChange ? std::nullopt : std::optional(message.leader),
          message.isr,
          message.replicas,
          message.directories,
          message.adding_replicas,
          message.removing_replicas,
          message.eligible_leader_replicas,
          message.last_known_elr};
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
ScramMetadataRecord from_message(protocol::UserScramCredentialRecord message) {
  return {std::move(message.name),
          message.mechanism,
          std::move(message.salt.data),
          std::move(message.stored_key.data),
          std::move(message.server_key.data),
          message.iterations};
}
RemoveScramMetadataRecord from_message(const protocol::RemoveUserScramCredentialRecord& message) {
  return {message.name, message.mechanism};
}
ClientQuotaMetadataRecord from_message(const protocol::ClientQuotaRecord& message) {
  ClientQuotaMetadataRecord record{
      {}, message.key, message.remove ? std::nullopt : std::optional(message.value)};
  for (const auto& part : message.entity) {
    record.entity[part.entity_type] = part.entity_name;
  }
  return record;
}

// Decodes the message that has this type. An unknown version is read as the latest known one.
template <class Message, class... Others>
Result<MetadataRecord> decode_one_of(std::uint32_t type, std::uint32_t version, ByteView body) {
  if (std::cmp_equal(type, Message::kInfo.key)) {
    const auto known = std::min(version, std::uint32_t{Message::kInfo.version_max});
    if (auto message = protocol::decode_record<Message>(body, static_cast<std::int16_t>(known))) {
      return MetadataRecord(from_message(*std::move(message)));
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
  protocol::WireReader in(value);
  const std::uint32_t frame = in.read_varint();
  const std::uint32_t type = in.read_varint();
  const std::uint32_t version = in.read_varint();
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
      protocol::RemoveAccessControlEntryRecord, protocol::UnregisterBrokerRecord,
      protocol::BrokerRegistrationChangeRecord, protocol::UserScramCredentialRecord,
      protocol::RemoveUserScramCredentialRecord, protocol::ClientQuotaRecord>(type, version,
                                                                              in.rest());
}

}  // namespace weir::log
