#include "log/coordinator/group/offsets_codec.h"

#include "log/format/protocol/record_codec.h"

#include <fmt/format.h>

namespace weir::log {
namespace {

constexpr std::int16_t kLegacyOffsetKeyType = 0;
constexpr std::int16_t kOffsetValueVersion = 4;

}  // namespace

std::string encode_offset_key(const OffsetKey& key) {
  return protocol::encode_key(
      protocol::OffsetCommitKey{key.group, key.partition.topic, key.partition.partition.value()});
}

std::string encode_offset_value(const OffsetValue& value) {
  const protocol::OffsetCommitValue message{.offset = value.committed.offset.value(),
                                            .leader_epoch = value.committed.leader_epoch.value(),
                                            .metadata = value.committed.metadata,
                                            .commit_timestamp = value.commit_timestamp,
                                            .topic_id = value.topic_id};
  return protocol::encode_value(message, kOffsetValueVersion);
}

Result<std::optional<OffsetKey>> decode_offset_key(ByteView key) {
  const std::optional<std::int16_t> type = protocol::take_prefix(key);
  if (!type) {
    return Error(Errc::kCorrupt, "offsets record has a key of fewer than two bytes");
  }
  if (*type != kLegacyOffsetKeyType && *type != protocol::OffsetCommitKey::kInfo.key) {
    return std::optional<OffsetKey>();
  }
  auto message = protocol::decode_record<protocol::OffsetCommitKey>(key, 0);
  if (!message) {
    return Error(Errc::kCorrupt, fmt::format("offsets record of type {} has a short key", *type));
  }
  return std::optional(OffsetKey{std::move(message->group),
                                 {std::move(message->topic), PartitionId(message->partition)}});
}

Result<OffsetValue> decode_offset_value(ByteView value) {
  WEIR_TRY_ASSIGN(auto message,
                  protocol::decode_value<protocol::OffsetCommitValue>(value, "offset commit"));
  return OffsetValue{
      {Offset(message.offset), LeaderEpoch(message.leader_epoch), std::move(message.metadata)},
      message.commit_timestamp,
      message.topic_id};
}

}  // namespace weir::log
