#pragma once

#include "log/server/broker/pending_reply.h"

#include <map>
#include <string_view>
#include <vector>

// What OffsetCommit and TxnOffsetCommit have in common.

namespace weir::log::broker {

// Gives `code` to every partition of the response that has no error yet.
template <class Response>
void set_remaining_errors(Response& response, std::int16_t code) {
  for (auto& topic : response.topics) {
    for (auto& partition : topic.partitions) {
      partition.error_code = partition.error_code == error::kNone ? code : partition.error_code;
    }
  }
}

template <class Asked>
std::int16_t check_committed_offset(const std::string& topic, const Asked& asked, Call& call) {
  constexpr std::size_t kMetadataBytesMax = 4096;  // offset.metadata.max.bytes
  if (!call.session.partitions.exists(topic, asked.partition_index)) {
    return error::kUnknownTopicOrPartition;
  }
  return asked.committed_metadata && asked.committed_metadata->size() > kMetadataBytesMax
             ? error::kOffsetMetadataTooLarge
             : error::kNone;
}

// Checks each offset of the request and passes the valid ones to `store`, with the callback that
// replies. A `refusal` other than kNone applies to all of them instead.
template <class Response, class Request, class Store>
void commit_valid_offsets(const Request& request, std::int16_t refusal, Call& call,
                          const Store& store) {
  // A commit is one batch, and each of its records repeats the group ID.
  constexpr std::size_t kCommitBytesMax = 32U << 20U;
  constexpr std::size_t kRecordOverheadBytes = 128;
  Response response;
  // The last offset of a repeated partition counts.
  std::map<std::pair<std::string_view, std::int32_t>, CommittedOffset> valid;
  for (const auto& topic : request.topics) {
    auto& entry = response.topics.emplace_back();
    entry.name = topic.name;
    const bool is_hidden =
        refusal == error::kNone && !call.access.allows_topic(Operation::kRead, topic.name);
    const std::int16_t shared = is_hidden ? error::kTopicAuthorizationFailed : refusal;
    for (const auto& asked : topic.partitions) {
      const std::int16_t code =
          shared == error::kNone ? check_committed_offset(topic.name, asked, call) : shared;
      entry.partitions.push_back({asked.partition_index, code});
      if (code == error::kNone) {
        valid[{topic.name, asked.partition_index}] = CommittedOffset{
            Offset(asked.committed_offset), LeaderEpoch(asked.committed_leader_epoch),
            asked.committed_metadata.value_or("")};
      }
    }
  }
  std::vector<PartitionOffset> offsets;
  offsets.reserve(valid.size());
  std::size_t bytes = 0;
  for (auto& [name, offset] : valid) {
    bytes +=
        kRecordOverheadBytes + request.group_id.size() + name.first.size() + offset.metadata.size();
    offsets.emplace_back(TopicPartition{std::string(name.first), PartitionId(name.second)},
                         std::move(offset));
  }
  Done<> done = reply_with<>(call, [checked = std::move(response)](ErrorCode code) mutable {
    set_remaining_errors(checked, code);
    return std::move(checked);
  });
  if (offsets.empty() || bytes > kCommitBytesMax) {
    done(error::kInvalidCommitOffsetSize);  // if there are none, each has its error already
  } else {
    store(std::move(offsets), std::move(done));
  }
}

}  // namespace weir::log::broker
