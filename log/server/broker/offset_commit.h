#pragma once

#include "log/server/broker/pending_reply.h"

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
  if (!call.access.allows_topic(Operation::kRead, topic)) {
    return error::kTopicAuthorizationFailed;
  }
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
  // A commit is one batch. This keeps it below what GroupOffsets can encode.
  constexpr std::size_t kCommitBytesMax = 32U << 20U;
  constexpr std::size_t kRecordOverheadBytes = 128;
  Response response;
  std::vector<PartitionOffset> offsets;
  std::size_t bytes = 0;
  for (const auto& topic : request.topics) {
    auto& entry = response.topics.emplace_back();
    entry.name = topic.name;
    for (const auto& asked : topic.partitions) {
      const std::int16_t code =
          refusal == error::kNone ? check_committed_offset(topic.name, asked, call) : refusal;
      entry.partitions.push_back({asked.partition_index, code});
      if (code == error::kNone) {
        offsets.emplace_back(TopicPartition{topic.name, PartitionId(asked.partition_index)},
                             CommittedOffset{Offset(asked.committed_offset),
                                             LeaderEpoch(asked.committed_leader_epoch),
                                             asked.committed_metadata.value_or("")});
        bytes += kRecordOverheadBytes + request.group_id.size() + topic.name.size() +
                 offsets.back().second.metadata.size();
      }
    }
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
