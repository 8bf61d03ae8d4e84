#include "log/server/broker/offset_handler.h"

#include "log/server/broker/epoch_lookup.h"
#include "log/server/broker/offset_lookup.h"

#include <algorithm>
#include <chrono>
#include <set>

namespace weir::log::broker {
namespace {

// Replies when no lookup waits for its leader's followers or for a download from the bucket.
class ListOffsetsWait final : public Wait {
 public:
  struct Pending {
    OffsetLookup lookup;
    protocol::ListOffsetsResponse::Partition* result = nullptr;  // in `response`
    Leadership leadership = Leadership::kUnconfirmed;            // at the time of the request
  };

  ListOffsetsWait(Responder responder, const Clock& clock)
      : responder_(std::move(responder)), clock_(clock), asked_at_(clock.monotonic()) {}

  bool try_complete(bool is_expired) override {
    for (Pending& pending : lookups) {
      if (awaits_followers(pending)) {
        pending.leadership = pending.lookup.leader.leadership_at(asked_at_);
      }
    }
    std::erase_if(lookups, [is_expired](const Pending& pending) {
      const std::optional<std::int16_t> code = look_up(pending);
      pending.result->error_code = code.value_or(error::kRequestTimedOut);
      return code || is_expired;
    });
    if (lookups.empty()) {
      responder_.send(response);
    }
    return lookups.empty();
  }

  MonotonicTime retry_at() const override {
    constexpr Duration kFollowersPollInterval = std::chrono::milliseconds(20);
    return std::ranges::any_of(lookups, awaits_followers)
               ? clock_.monotonic() + kFollowersPollInterval
               : MonotonicTime::max();
  }

  protocol::ListOffsetsResponse response;
  std::vector<Pending> lookups;

 private:
  static bool awaits_followers(const Pending& pending) {
    return pending.leadership == Leadership::kUnconfirmed;
  }

  // Readers take an end as proof that nothing else is stored: a task that merges its inputs by
  // time, or a registry that looks for a schema.
  static std::optional<std::int16_t> look_up(const Pending& pending) {
    if (pending.leadership == Leadership::kInDoubt) {
      return error::kLeaderNotAvailable;
    }
    return awaits_followers(pending) ? std::nullopt
                                     : look_up_offset(pending.lookup, *pending.result);
  }

  const Responder responder_;
  const Clock& clock_;
  const MonotonicTime asked_at_;
};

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

void OffsetHandler::list_offsets(const protocol::ListOffsetsRequest& request, Call& call) const {
  constexpr std::int32_t kTimeoutMsMax = 30'000;  // remote.list.offsets.request.timeout.ms
  auto wait = std::make_unique<ListOffsetsWait>(call.responder, call.session.waits.clock());
  std::set<std::shared_ptr<PartitionView>> seen;
  wait->response.topics.reserve(request.topics.size());
  for (const auto& topic : request.topics) {
    auto& entry = wait->response.topics.emplace_back();
    entry.name = topic.name;
    entry.partitions.reserve(topic.partitions.size());
    const bool is_allowed = call.access.allows_topic(Operation::kDescribe, topic.name);
    for (const auto& asked : topic.partitions) {
      auto& result = entry.partitions.emplace_back();
      result.partition_index = asked.partition_index;
      const auto admit = [&](const Replica& leader) {
        if (!seen.insert(leader.log).second) {
          return error::kInvalidRequest;  // each repetition could decode a batch
        }
        if (leader.is_cut_off()) {
          return error::kLeaderNotAvailable;
        }
        wait->lookups.push_back(
            {{leader, asked, request.isolation_level == 1, call.version}, &result});
        return error::kNone;
      };
      with_partition(call, is_allowed, topic.name, asked.partition_index, result, admit);
    }
  }
  const std::int32_t timeout_ms =
      request.timeout_ms > 0 ? std::min(request.timeout_ms, kTimeoutMsMax) : kTimeoutMsMax;
  call.session.waits.add(std::move(wait), {seen.begin(), seen.end()},
                         std::chrono::milliseconds(timeout_ms));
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
