#include "log/server/broker/offset_handler.h"

#include "log/directory/topic_rules.h"
#include "log/format/record/batch_decoder.h"
#include "log/server/broker/epoch_lookup.h"

#include <algorithm>

namespace weir::log::broker {
namespace {

using protocol::ListOffsetsRequest;
using protocol::ListOffsetsResponse;

// Leaves `result` alone if no record below `end` is late enough.
Status find_by_time(PartitionView& partition, Timestamp time, Offset end,
                    ListOffsetsResponse::Partition& result) {
  WEIR_TRY_ASSIGN(const std::optional<Offset> offset, partition.offset_for_time(time));
  if (!offset || *offset >= end) {
    return {};
  }
  WEIR_TRY_ASSIGN(const FetchResult fetched, partition.read(*offset, 1));
  for (const FetchedBatch& batch : fetched.batches) {
    RecordViews records;
    SharedBytes decompressed;
    WEIR_TRY(verify_batch(batch.bytes.bytes));
    WEIR_TRY(decode_records(batch.header, batch.bytes.bytes, {}, records, decompressed));
    const auto record = std::ranges::lower_bound(records, *offset, {}, &RecordView::offset);
    // Compaction may have removed the record meanwhile.
    result.timestamp = record == records.end() ? time : std::max(time, record->timestamp);
    result.offset = offset->value();
    result.leader_epoch = batch.header.leader_epoch.value();
  }
  return {};
}

std::int16_t list_offset(const Replica& replica, const ListOffsetsRequest::Partition& asked,
                         bool is_committed, std::int16_t version,
                         ListOffsetsResponse::Partition& result) {
  constexpr Timestamp kLatest = -1;
  constexpr Timestamp kEarliest = -2;
  // KIP-207: a new leader must not report an earlier end than its predecessor did.
  const std::int16_t not_yet =
      version >= 5 ? error::kOffsetNotAvailable : error::kLeaderNotAvailable;
  const bool knows_end = replica.has_current_high_watermark();  // before the offsets are read
  PartitionView& partition = *replica.log;
  const PartitionOffsets offsets = partition.offsets();
  if (const std::int16_t code =
          check_leader_epoch(asked.current_leader_epoch, offsets.leader_epoch);
      code != error::kNone) {
    return code;
  }
  const Offset end = is_committed ? offsets.last_stable : offsets.high_watermark;
  if (asked.timestamp >= 0) {
    const std::int16_t code =
        outcome_of(find_by_time(partition, asked.timestamp, end, result)).code;
    return code == error::kNone && result.offset < 0 && !knows_end ? not_yet : code;
  }
  if (asked.timestamp < kEarliest) {
    return error::kUnsupportedVersion;
  }
  if (asked.timestamp == kLatest && !knows_end) {
    return not_yet;
  }
  const Offset offset = asked.timestamp == kLatest ? end : offsets.log_start;
  result.offset = offset.value();
  result.leader_epoch = epoch_at(partition, offset, offsets.leader_epoch).value();
  return error::kNone;
}

std::int16_t describe_epoch(const PartitionView& partition,
                            const protocol::OffsetForLeaderEpochRequest::Partition& asked,
                            protocol::OffsetForLeaderEpochResponse::Partition& result) {
  const PartitionOffsets offsets = partition.offsets();
  const std::int16_t code = check_leader_epoch(asked.current_leader_epoch, offsets.leader_epoch);
  const std::optional<EpochEnd> found = find_epoch_end(partition, LeaderEpoch(asked.leader_epoch));
  if (const Status health = partition.health(); !found && !health.ok()) {
    return storage_code(health.error());  // it has just lost the leadership
  }
  if (code == error::kNone && found) {
    result.leader_epoch = found->epoch.value();
    result.end_offset = found->end.value();
  }
  return code;
}

// Stores the error of `action(leader)` in `result`, or why it could not be called.
template <class Item, class Action>
void with_partition(Call& call, bool is_allowed, const std::string& topic, std::int32_t index,
                    Item& result, const Action& action) {
  if (!is_allowed) {
    result.error_code = error::kTopicAuthorizationFailed;
    return;
  }
  const Result<Replica> opened = call.session.partitions.open(topic, index);
  result.error_code = opened.ok() ? action(*opened) : storage_code(opened.error());
}

}  // namespace

ListOffsetsResponse OffsetHandler::list_offsets(const ListOffsetsRequest& request,
                                                Call& call) const {
  ListOffsetsResponse response;
  std::set<std::shared_ptr<PartitionView>> seen;
  for (const auto& topic : request.topics) {
    auto& entry = response.topics.emplace_back();
    entry.name = topic.name;
    const bool is_allowed = call.access.allows_topic(Operation::kDescribe, topic.name);
    for (const auto& asked : topic.partitions) {
      auto& result = entry.partitions.emplace_back();
      result.partition_index = asked.partition_index;
      const auto find = [&](const Replica& leader) {
        if (!seen.insert(leader.log).second) {
          return error::kInvalidRequest;  // each repetition could decode a batch
        }
        // A registry would take an outdated end as proof that a schema does not exist.
        if (leader.is_cut_off() && topic.name == kSchemasTopic) {
          return error::kLeaderNotAvailable;
        }
        return list_offset(leader, asked, request.isolation_level == 1, call.version, result);
      };
      with_partition(call, is_allowed, topic.name, asked.partition_index, result, find);
    }
  }
  return response;
}

protocol::OffsetForLeaderEpochResponse OffsetHandler::offset_for_leader_epoch(
    const protocol::OffsetForLeaderEpochRequest& request, Call& call) const {
  protocol::OffsetForLeaderEpochResponse response;
  for (const auto& topic : request.topics) {
    auto& entry = response.topics.emplace_back();
    entry.topic = topic.topic;
    const bool is_allowed = call.access.allows_topic(Operation::kDescribe, topic.topic);
    for (const auto& asked : topic.partitions) {
      auto& result = entry.partitions.emplace_back();
      result.partition = asked.partition;
      with_partition(
          call, is_allowed, topic.topic, asked.partition, result,
          [&](const Replica& leader) { return describe_epoch(*leader.log, asked, result); });
    }
  }
  return response;
}

protocol::DeleteRecordsResponse OffsetHandler::delete_records(
    const protocol::DeleteRecordsRequest& request, Call& call) const {
  protocol::DeleteRecordsResponse response;
  std::set<std::shared_ptr<PartitionView>> seen;
  for (const auto& topic : request.topics) {
    auto& entry = response.topics.emplace_back();
    entry.name = topic.name;
    const bool is_allowed = call.access.allows_topic(Operation::kDelete, topic.name);
    for (const auto& asked : topic.partitions) {
      auto& result = entry.partitions.emplace_back();
      result.partition_index = asked.partition_index;
      result.low_watermark = -1;
      const auto trim = [&](const Replica& leader) {
        const PartitionView& partition = *leader.log;
        if (is_internal_topic(topic.name)) {
          return error::kInvalidTopic;
        }
        if (!seen.insert(leader.log).second) {
          return error::kInvalidRequest;  // each repetition could write a checkpoint
        }
        const std::int16_t code =
            outcome_of(replicas_.delete_records(partition.options().name, Offset(asked.offset)))
                .code;
        result.low_watermark = code == error::kNone ? partition.offsets().log_start.value() : -1;
        return code == error::kInvalidConfig ? error::kPolicyViolation : code;
      };
      with_partition(call, is_allowed, topic.name, asked.partition_index, result, trim);
    }
  }
  return response;
}

}  // namespace weir::log::broker
