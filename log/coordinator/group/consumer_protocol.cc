#include "log/coordinator/group/consumer_protocol.h"

#include "log/format/protocol/record_codec.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

std::optional<protocol::Bytes> to_user_data(const std::optional<std::string>& data) {
  return data ? std::optional(protocol::Bytes{*data}) : std::nullopt;
}

std::optional<std::string> from_user_data(const std::optional<protocol::Bytes>& bytes) {
  return bytes ? std::optional(bytes->data) : std::nullopt;
}

template <class Entry>
void add_by_topic(const std::vector<TopicPartition>& partitions, std::vector<Entry>& entries) {
  for (const TopicPartition& partition : partitions) {
    const auto found =
        std::ranges::find(entries.rbegin(), entries.rend(), partition.topic, &Entry::topic);
    Entry& entry =
        found != entries.rend() ? *found : entries.emplace_back(Entry{.topic = partition.topic});
    entry.partitions.push_back(partition.partition.value());
  }
}

// The name is copied for each partition, so its length must be bounded.
template <class Entry>
Result<std::vector<TopicPartition>> flatten_topics(const std::vector<Entry>& entries) {
  constexpr std::size_t kTopicNameMax = 249;
  std::vector<TopicPartition> partitions;
  for (const Entry& entry : entries) {
    if (entry.topic.size() > kTopicNameMax) {
      return Error(Errc::kCorrupt,
                   fmt::format("a consumer names a topic of {} bytes; the limit is {}",
                               entry.topic.size(), kTopicNameMax));
    }
    for (const std::int32_t partition : entry.partitions) {
      partitions.push_back({entry.topic, PartitionId(partition)});
    }
  }
  return partitions;
}

// Later versions only append fields, so there is no highest version.
template <class Message>
Result<Message> decode_any_version(ByteView bytes, std::string_view what) {
  const std::optional<std::int16_t> version = protocol::take_prefix(bytes);
  if (version && *version >= 0) {
    if (auto message = protocol::decode_record<Message>(
            bytes, std::min(*version, Message::kInfo.version_max))) {
      return *std::move(message);
    }
  }
  return Error(Errc::kCorrupt, fmt::format("{} of a consumer of version {} is too short", what,
                                           version.value_or(0)));
}

}  // namespace

std::string encode_subscription(const ConsumerSubscription& subscription, std::int16_t version) {
  protocol::ConsumerProtocolSubscription message{.topics = subscription.topics,
                                                 .user_data = to_user_data(subscription.user_data),
                                                 .generation_id = subscription.generation,
                                                 .rack_id = subscription.rack};
  add_by_topic(subscription.owned, message.owned_partitions);
  return protocol::encode_value(message, version);
}

std::string encode_assignment(const ConsumerAssignment& assignment, std::int16_t version) {
  protocol::ConsumerProtocolAssignment message{.user_data = to_user_data(assignment.user_data)};
  add_by_topic(assignment.partitions, message.assigned_partitions);
  return protocol::encode_value(message, version);
}

Result<ConsumerSubscription> decode_subscription(ByteView bytes) {
  WEIR_TRY_ASSIGN(auto message, decode_any_version<protocol::ConsumerProtocolSubscription>(
                                    bytes, "subscription"));
  WEIR_TRY_ASSIGN(auto owned, flatten_topics(message.owned_partitions));
  return ConsumerSubscription{std::move(message.topics), from_user_data(message.user_data),
                              std::move(owned), message.generation_id, std::move(message.rack_id)};
}

Result<ConsumerAssignment> decode_assignment(ByteView bytes) {
  if (bytes.empty()) {
    return ConsumerAssignment();
  }
  WEIR_TRY_ASSIGN(const auto message,
                  decode_any_version<protocol::ConsumerProtocolAssignment>(bytes, "assignment"));
  WEIR_TRY_ASSIGN(auto assigned, flatten_topics(message.assigned_partitions));
  return ConsumerAssignment{std::move(assigned), from_user_data(message.user_data)};
}

}  // namespace weir::log
