#include "log/coordinator/group/group_codec.h"

#include "log/format/protocol/record_codec.h"

namespace weir::log {

std::string encode_group_key(const std::string& group) {
  return protocol::encode_key(protocol::GroupMetadataKey{group});
}

std::string encode_group_value(const GroupValue& value, std::int16_t version) {
  WEIR_ASSERT(version <= kGroupValueVersion);
  protocol::GroupMetadataValue message{.protocol_type = value.protocol_type,
                                       .generation = value.generation,
                                       .protocol = value.protocol,
                                       .leader = value.leader,
                                       .current_state_timestamp = value.state_timestamp};
  for (const GroupMemberValue& member : value.members) {
    message.members.push_back({member.member_id,
                               member.instance_id,
                               member.client_id,
                               member.client_host,
                               member.rebalance_timeout_ms,
                               member.session_timeout_ms,
                               {member.subscription},
                               {member.assignment}});
  }
  return protocol::encode_value(message, version);
}

std::string encode_empty_group_value(Timestamp now) {
  return encode_group_value({.state_timestamp = now});
}

Result<std::optional<std::string>> decode_group_key(ByteView key) {
  const std::optional<std::int16_t> type = protocol::take_prefix(key);
  if (!type) {
    return Error(Errc::kCorrupt, "offsets record has a key of fewer than two bytes");
  }
  if (*type != protocol::GroupMetadataKey::kInfo.key) {
    return std::optional<std::string>();
  }
  auto message = protocol::decode_record<protocol::GroupMetadataKey>(key, 0);
  if (!message) {
    return Error(Errc::kCorrupt, "group record has a short key");
  }
  return std::optional(std::move(message->group));
}

Result<GroupValue> decode_group_value(ByteView value) {
  WEIR_TRY_ASSIGN(const auto message, protocol::decode_value<protocol::GroupMetadataValue>(
                                          value, "group record", kGroupValueVersion));
  const bool has_rebalance_timeout = protocol::take_prefix(value) != 0;
  GroupValue result{.protocol_type = message.protocol_type,
                    .generation = message.generation,
                    .protocol = message.protocol,
                    .leader = message.leader,
                    .state_timestamp = message.current_state_timestamp};
  for (const auto& member : message.members) {
    result.members.push_back(
        {member.member_id, member.group_instance_id, member.client_id, member.client_host,
         has_rebalance_timeout ? member.rebalance_timeout : member.session_timeout,
         member.session_timeout, member.subscription.data, member.assignment.data});
  }
  return result;
}

Status replay_group_record(const RecordView& record, std::map<std::string, GroupValue>& groups) {
  if (record.key.is_null()) {
    return Error(Errc::kCorrupt, "offsets record without a key");
  }
  WEIR_TRY_ASSIGN(const std::optional<std::string> group, decode_group_key(record.key.view()));
  if (!group) {
    return {};
  }
  if (record.value.is_null()) {
    groups.erase(*group);
    return {};
  }
  WEIR_TRY_ASSIGN(groups[*group], decode_group_value(record.value.view()));
  return {};
}

}  // namespace weir::log
