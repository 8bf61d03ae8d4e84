#include "log/server/broker/share_handler.h"

#include "log/server/broker/coordinator_apis.h"
#include "log/server/broker/share_exchange.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <type_traits>

namespace weir::log::broker {
namespace {

using protocol::ShareAcknowledgeResponse;
using protocol::ShareFetchRequest;
using protocol::ShareFetchResponse;

Outcome check_share_fetch(const ShareFetchRequest& request) {
  const auto acknowledges = [](const ShareFetchRequest::Topic& topic) {
    return std::ranges::any_of(topic.partitions, [](const auto& partition) {
      return !partition.acknowledgement_batches.empty();
    });
  };
  if (request.share_session_epoch == ShareSessions::kOpenEpoch &&
      std::ranges::any_of(request.topics, acknowledges)) {
    return {error::kInvalidRequest, "a request that opens a share session cannot acknowledge"};
  }
  if (request.is_renew_ack && (request.max_bytes != 0 || request.min_bytes != 0 ||
                               request.max_records != 0 || request.max_wait_ms != 0)) {
    return {error::kInvalidRequest, "a fetch that renews locks must have limits of 0"};
  }
  if (request.share_acquire_mode != 0 && request.share_acquire_mode != 1) {
    return {error::kInvalidRequest, "the acquire mode must be 0 or 1"};
  }
  return {};
}

template <class Request>
Outcome check_share_request(const Request& request, const Call& call, const Topology& topology) {
  if (topology.metadata().features().share < 1) {
    // A node that is catching up does not know. This code makes the client try again.
    return topology.has_caught_up()
               ? Outcome{error::kUnsupportedVersion, std::string(kShareGroupsAreOff)}
               : Outcome{error::kShareSessionNotFound, "this node is still starting"};
  }
  if (!request.group_id || request.group_id->empty() ||
      request.group_id->size() > kShareGroupIdBytesMax || !request.member_id ||
      request.member_id->empty() || request.member_id->size() > kShareMemberIdBytesMax) {
    return {error::kInvalidRequest, "the group id or the member id is empty or too long"};
  }
  if (!call.access.allows_group(Operation::kRead, *request.group_id)) {
    return {error::kGroupAuthorizationFailed};
  }
  if constexpr (std::is_same_v<Request, ShareFetchRequest>) {
    return check_share_fetch(request);
  } else {
    return request.share_session_epoch == ShareSessions::kOpenEpoch
               ? Outcome{error::kInvalidShareSessionEpoch, "only a fetch opens a share session"}
               : Outcome();
  }
}

void append_acknowledgement(std::vector<Acknowledgement>& all, const Acknowledgement& next) {
  if (!all.empty() && all.back().type == next.type && all.back().last.next() == next.first) {
    all.back().last = next.last;
  } else {
    all.push_back(next);
  }
}

// Offsets of the same type become one range. nullopt: the batches are malformed.
template <class Batch>
std::optional<std::vector<Acknowledgement>> acknowledgements_in(const std::vector<Batch>& batches) {
  std::vector<Acknowledgement> all;
  for (const Batch& batch : batches) {
    const std::size_t count = batch.acknowledge_types.size();
    if (batch.first_offset < 0 || batch.first_offset > batch.last_offset || count == 0 ||
        (!all.empty() && Offset(batch.first_offset) <= all.back().last) ||
        (count > 1 && std::cmp_not_equal(count - 1, batch.last_offset - batch.first_offset))) {
      return std::nullopt;
    }
    for (std::size_t i = 0; i < count; ++i) {
      const auto type = static_cast<AcknowledgeType>(batch.acknowledge_types[i]);
      const Offset first(batch.first_offset + static_cast<std::int64_t>(i));
      const Offset last = count == 1 ? Offset(batch.last_offset) : first;
      if (type < AcknowledgeType::kGap || type > AcknowledgeType::kRenew) {
        return std::nullopt;
      }
      append_acknowledgement(all, {first, last, type});
    }
  }
  return all;
}

std::optional<std::string> acknowledge_message(std::int16_t code) {
  if (code == error::kInvalidRecordState) {
    return "the member does not hold a record, so none was acknowledged; its lock may have "
           "expired (share.record.lock.duration.ms), or the partition has a new leader";
  }
  return std::nullopt;
}

template <class Response>
Reply encode_share_response(const Responder& responder, ShareExchange::Results results,
                            std::int64_t lock_duration_ms) {
  Response response{.acquisition_lock_timeout_ms = static_cast<std::int32_t>(lock_duration_ms)};
  for (auto& [partition, result] : results) {
    if (response.responses.empty() || response.responses.back().topic_id != partition.topic_id) {
      response.responses.emplace_back().topic_id = partition.topic_id;
    }
    if (!result.acknowledge_error_message) {
      result.acknowledge_error_message = acknowledge_message(result.acknowledge_error_code);
    }
    if constexpr (std::is_same_v<Response, ShareFetchResponse>) {
      response.responses.back().partitions.push_back(std::move(result));
    } else {
      response.responses.back().partitions.push_back({result.partition_index,
                                                      result.acknowledge_error_code,
                                                      std::move(result.acknowledge_error_message),
                                                      {-1, -1}});
    }
  }
  return responder.encode(response);
}

// Applies one request to its session.
class ShareSessionUpdate {
 public:
  ShareSessionUpdate(const std::string& group, ShareSession& session, Call& call,
                     ShareLeaders& leaders, ShareExchange& exchange)
      : group_(group), session_(session), call_(call), leaders_(leaders), exchange_(exchange) {}

  template <class Request>
  void acknowledge(const Request& request) {
    const MutexLock lock(session_.mutex);
    for (const auto& topic : request.topics) {
      for (const auto& asked : topic.partitions) {
        const TopicIdPartition partition{topic.topic_id, PartitionId(asked.partition_index)};
        auto& result = exchange_.result(partition);
        if (asked.acknowledgement_batches.empty()) {
          continue;
        }
        Outcome refusal = acknowledge(partition, acknowledgements_in(asked.acknowledgement_batches),
                                      request.is_renew_ack);
        if (!refusal.ok()) {
          result.acknowledge_error_code = refusal.code;
          result.acknowledge_error_message = std::move(refusal.message);
        }
      }
    }
  }

  void fetch(const ShareFetchRequest& request, std::size_t bytes_max) {
    const MutexLock lock(session_.mutex);
    if (session_.is_closed) {
      return;
    }
    change_partitions(request);
    if (request.max_records <= 0 || session_.slots.empty()) {
      return;
    }
    exchange_.start_fetch(
        {session_.latest_fetch,
         {session_.holder, request.max_records, request.share_acquire_mode == 1},
         static_cast<std::size_t>(std::max(request.min_bytes, 0)),
         std::min(bytes_max, static_cast<std::size_t>(std::max(request.max_bytes, 0))),
         std::chrono::milliseconds(request.max_wait_ms)});
    add_sources();
  }

 private:
  struct Topic {
    Uuid id = {};
    std::string name = {};
    std::int16_t code = error::kNone;
  };

  void change_partitions(const ShareFetchRequest& request) WEIR_REQUIRES(session_.mutex) {
    ++session_.latest_fetch;
    if (request.share_session_epoch == ShareSessions::kOpenEpoch) {
      for (auto& [partition, slot] : session_.slots) {
        slot.is_fetched = false;
      }
    }
    for (const ShareFetchRequest::Topic& topic : request.topics) {
      for (const ShareFetchRequest::Partition& asked : topic.partitions) {
        add({topic.topic_id, PartitionId(asked.partition_index)});
      }
    }
    for (const auto& topic : request.forgotten_topics_data) {
      for (const std::int32_t index : topic.partitions) {
        const auto found = session_.slots.find({topic.topic_id, PartitionId(index)});
        if (found != session_.slots.end()) {
          found->second.is_fetched = false;
        }
      }
    }
    std::erase_if(session_.slots, [holder = session_.holder](const auto& item) {
      const ShareSession::Slot& slot = item.second;
      return !slot.is_fetched && (slot.leader == nullptr || !slot.leader->has_locks_of(holder));
    });
  }

  // Each fetch begins with another partition, so that a busy one does not starve the others.
  void add_sources() WEIR_REQUIRES(session_.mutex) {
    std::vector<ShareSource> sources;
    for (auto& [partition, slot] : session_.slots) {
      if (!slot.is_fetched) {
        continue;
      }
      ShareSource source;
      if (const std::int16_t code = open(partition, slot, source); code != error::kNone) {
        exchange_.fail(partition, code, slot);
      } else {
        sources.push_back(std::move(source));
      }
    }
    for (std::size_t i = 0; i < sources.size(); ++i) {
      exchange_.add_source(std::move(sources[(i + session_.latest_fetch) % sources.size()]));
    }
  }

  void add(const TopicIdPartition& partition) WEIR_REQUIRES(session_.mutex) {
    if (session_.slots.size() >= ShareSession::kPartitionsMax &&
        !session_.slots.contains(partition)) {
      auto& result = exchange_.result(partition);
      result.error_code = error::kInvalidRequest;
      result.error_message = fmt::format("a share session has at most {} partitions; add consumers",
                                         ShareSession::kPartitionsMax);
      return;
    }
    ShareSession::Slot& slot = session_.slots[partition];
    if (!std::exchange(slot.is_fetched, true) && slot.leader != nullptr) {
      slot.leader->verify();
    }
  }

  Outcome acknowledge(const TopicIdPartition& partition,
                      const std::optional<std::vector<Acknowledgement>>& all, bool may_renew)
      WEIR_REQUIRES(session_.mutex) {
    if (!all) {
      return {error::kInvalidRequest,
              "acknowledgements must ascend, and have one valid type or one for each offset"};
    }
    const bool renews =
        std::ranges::count(*all, AcknowledgeType::kRenew, &Acknowledgement::type) > 0;
    if (renews && !may_renew) {
      return {error::kInvalidRequest, "a request that renews locks must set is_renew_ack"};
    }
    if (renews && !exchange_.settings().share_renew_acknowledge_enable) {
      return {error::kInvalidRecordState, "the group's share.renew.acknowledge.enable is false"};
    }
    Replica replica;
    if (const std::int16_t code = open_replica(partition, replica); code != error::kNone) {
      return {code};
    }
    const auto slot = session_.slots.find(partition);
    if (slot == session_.slots.end() || slot->second.leader == nullptr ||
        slot->second.leader->epoch() != replica.log->offsets().leader_epoch) {
      return {error::kInvalidRecordState};
    }
    slot->second.leader->acknowledge(session_.holder, *all, call_.session.waits.clock().monotonic(),
                                     exchange_.expect_commit(partition));
    return {};
  }

  const Topic& find_topic(const Uuid& id) {
    if (topic_ && topic_->id == id) {
      return *topic_;
    }
    Result<std::string> name = call_.session.partitions.name_of(id);
    if (!name.ok()) {
      const bool is_unknown = name.error().code() == Errc::kUnknownTopic;
      topic_ = Topic{id, {}, is_unknown ? error::kUnknownTopicId : error::kNotLeaderOrFollower};
    } else if (!call_.access.allows_topic(Operation::kRead, *name)) {
      topic_ = Topic{id, {}, error::kTopicAuthorizationFailed};
    } else {
      topic_ = Topic{id, *std::move(name)};
    }
    return *topic_;
  }

  std::int16_t open_replica(const TopicIdPartition& partition, Replica& replica) {
    const Topic& topic = find_topic(partition.topic_id);
    if (topic.code != error::kNone) {
      return topic.code;
    }
    Result<Replica> opened = call_.session.partitions.open(topic.name, partition.partition.value());
    if (!opened.ok()) {
      // The Java client fails on most other codes.
      const std::int16_t code = storage_code(opened.error());
      return code == error::kUnknownTopicOrPartition || code == error::kNotLeaderOrFollower
                 ? code
                 : error::kKafkaStorageError;
    }
    replica = *std::move(opened);
    return replica.log->options().topic_id == topic.id ? error::kNone : error::kUnknownTopicId;
  }

  std::int16_t open(const TopicIdPartition& partition, ShareSession::Slot& slot,
                    ShareSource& source) {
    if (const std::int16_t code = open_replica(partition, source.replica); code != error::kNone) {
      if (slot.leader != nullptr) {
        std::exchange(slot.leader, nullptr)->release_all(session_.holder);
      }
      return code;
    }
    const LeaderEpoch epoch = source.replica.log->offsets().leader_epoch;
    if (slot.leader == nullptr || slot.leader->epoch() != epoch) {
      slot.leader = leaders_.find({group_, partition}, epoch);
      if (slot.leader == nullptr) {
        return error::kNotLeaderOrFollower;
      }
      // A member that has left the group can keep the state in memory while it is reset.
      slot.leader->verify();
    }
    source.leader = slot.leader;
    return error::kNone;
  }

  const std::string& group_;
  ShareSession& session_;
  Call& call_;
  ShareLeaders& leaders_;
  ShareExchange& exchange_;
  std::optional<Topic> topic_;  // of the last partition
};

}  // namespace

ShareHandler::ShareHandler(LogDirectory& directory, const BrokerOptions& options,
                           const Topology& topology)
    : directory_(directory),
      topology_(topology),
      bytes_max_(options.fetch_bytes_max),
      memory_(options.fetch_memory_bytes),
      sessions_(
          static_cast<std::size_t>(directory.options().groups.groups.modern.share_sessions_max)),
      leaders_(coordinator_apis(directory, options).share_state) {}

void ShareHandler::fetch(const ShareFetchRequest& request, Call& call) const {
  serve(request, call);
}

void ShareHandler::acknowledge(const protocol::ShareAcknowledgeRequest& request, Call& call) const {
  serve(request, call);
}

template <class Request>
void ShareHandler::serve(const Request& request, Call& call) const {
  using Response = typename Request::Response;
  ShareSessions::Found found{check_share_request(request, call, topology_)};
  if (found.outcome.ok()) {
    found = sessions_.use({*request.group_id, *request.member_id}, request.share_session_epoch,
                          call.session);
  }
  if (!found.outcome.ok()) {
    Response response;
    std::move(found.outcome).store_in(response);
    call.responder.send(response);
    return;
  }
  GroupSettings settings = directory_.options().groups.groups.modern.settings_of(
      topology_.metadata().group_config(*request.group_id));
  const auto encode = [lock_ms = settings.share_record_lock_duration_ms](
                          const Responder& responder, ShareExchange::Results results) {
    return encode_share_response<Response>(responder, std::move(results), lock_ms);
  };
  auto exchange =
      std::make_unique<ShareExchange>(call, found.session, std::move(settings), memory_, encode);
  ShareSessionUpdate update(*request.group_id, *found.session, call, leaders_, *exchange);
  update.acknowledge(request);
  if (request.share_session_epoch == ShareSessions::kCloseEpoch) {
    found.session->close();
    call.session.waits.waker()();  // a waiting fetch of the session ends
  } else if constexpr (std::is_same_v<Request, ShareFetchRequest>) {
    update.fetch(request, std::min(bytes_max_, call.frame.fetch_bytes_max));
  }
  call.session.waits.add(std::move(exchange));
}

}  // namespace weir::log::broker
