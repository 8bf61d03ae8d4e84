#include "log/broker/transaction_handler.h"

#include "log/broker/offset_commit.h"

#include <algorithm>

namespace weir::log::broker {
namespace {

// Versions 0 and 1 behave alike here: the epoch does not change at the end of a transaction.
constexpr std::int16_t kTransactionVersion = 0;

// `knows_fenced`: whether the version of the request has PRODUCER_FENCED.
std::int16_t transaction_code(const Status& status, TransactionCode code, bool knows_fenced) {
  if (status.ok()) {
    return error::kNone;
  }
  switch (code) {
    case TransactionCode::kNone:
    case TransactionCode::kStorageError:
      return error::kCoordinatorNotAvailable;
    case TransactionCode::kTransactionAbortable:
      return error::kInvalidTxnState;
    case TransactionCode::kProducerFenced:
      return knows_fenced ? error::kProducerFenced : error::kInvalidProducerEpoch;
    default:
      return static_cast<std::int16_t>(code);
  }
}

template <class Request>
ProducerIdAndEpoch producer_of(const Request& request) {
  return {ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)};
}

template <class Request>
std::int16_t check_offsets_access(const Request& request, const Authorizer& access) {
  if (!access.allows_transaction(Operation::kWrite, request.transactional_id)) {
    return error::kTransactionalIdAuthorizationFailed;
  }
  return access.allows_group(Operation::kRead, request.group_id) ? error::kNone
                                                                 : error::kGroupAuthorizationFailed;
}

std::int16_t check_added_partition(const std::string& transactional_id, const std::string& topic,
                                   std::int32_t index, Call& call) {
  if (!call.access.allows_transaction(Operation::kWrite, transactional_id)) {
    return error::kTransactionalIdAuthorizationFailed;
  }
  if (is_internal_topic(topic) || !call.access.allows_topic(Operation::kWrite, topic)) {
    return error::kTopicAuthorizationFailed;
  }
  return call.session.partitions.exists(topic, index) ? error::kNone
                                                      : error::kUnknownTopicOrPartition;
}

}  // namespace

Mutex& TransactionHandler::mutex_of(const std::string& transactional_id) const {
  return mutexes_[std::hash<std::string>()(transactional_id) % mutexes_.size()];
}

protocol::InitProducerIdResponse TransactionHandler::init_producer_id(
    const protocol::InitProducerIdRequest& request, Call& call) const {
  if (!request.transactional_id) {
    if (!call.access.allows_cluster(Operation::kIdempotentWrite) &&
        !call.access.allows_writing_any_topic()) {
      return {.error_code = error::kClusterAuthorizationFailed};
    }
    const Result<ProducerId> id = directory_.next_producer_id();
    if (!id.ok()) {
      return {.error_code = error::kCoordinatorNotAvailable};
    }
    return {.producer_id = id->value(), .producer_epoch = 0};
  }
  if (!call.access.allows_transaction(Operation::kWrite, *request.transactional_id)) {
    return {.error_code = error::kTransactionalIdAuthorizationFailed};
  }
  if ((request.producer_id == -1) != (request.producer_epoch == -1)) {
    return {.error_code = error::kInvalidRequest};
  }
  TransactionCode code = TransactionCode::kNone;
  const Result<ProducerIdAndEpoch> producer = directory_.transactions().init(
      *request.transactional_id, request.transaction_timeout_ms,
      request.producer_id == -1 ? std::nullopt : std::optional(producer_of(request)), &code);
  if (!producer.ok()) {
    return {.error_code = transaction_code(producer.status(), code, call.version >= 4)};
  }
  return {.producer_id = producer->id.value(), .producer_epoch = producer->epoch.value()};
}

protocol::AddPartitionsToTxnResponse TransactionHandler::add_partitions(
    const protocol::AddPartitionsToTxnRequest& request, Call& call) const {
  const std::string& id = request.v3_and_below_transactional_id;
  protocol::AddPartitionsToTxnResponse response;
  std::vector<TopicPartition> partitions;
  std::int16_t shared_code = error::kNone;
  for (const auto& topic : request.v3_and_below_topics) {
    auto& entry = response.results_by_topic_v3_and_below.emplace_back();
    entry.name = topic.name;
    for (const std::int32_t index : topic.partitions) {
      const std::int16_t checked = check_added_partition(id, topic.name, index, call);
      entry.results_by_partition.push_back({index, checked});
      if (checked == error::kNone) {
        partitions.push_back({topic.name, PartitionId(index)});
      } else {
        shared_code = error::kOperationNotAttempted;
      }
    }
  }
  if (shared_code == error::kNone && !partitions.empty()) {
    TransactionCode code = TransactionCode::kNone;
    const Status added = directory_.transactions().add_partitions(
        id,
        {ProducerId(request.v3_and_below_producer_id),
         ProducerEpoch(request.v3_and_below_producer_epoch)},
        std::move(partitions), kTransactionVersion, &code);
    shared_code = transaction_code(added, code, call.version >= 2);
  }
  for (auto& topic : response.results_by_topic_v3_and_below) {
    for (auto& result : topic.results_by_partition) {
      if (result.partition_error_code == error::kNone) {
        result.partition_error_code = shared_code;
      }
    }
  }
  return response;
}

protocol::AddOffsetsToTxnResponse TransactionHandler::add_offsets(
    const protocol::AddOffsetsToTxnRequest& request, Call& call) const {
  if (const std::int16_t refusal = check_offsets_access(request, call.access);
      refusal != error::kNone) {
    return {.error_code = refusal};
  }
  TransactionCode code = TransactionCode::kNone;
  const Result<TopicPartition> partition = directory_.offsets().partition_of(request.group_id);
  const Status added = partition.ok() ? directory_.transactions().add_partitions(
                                            request.transactional_id, producer_of(request),
                                            {*partition}, kTransactionVersion, &code)
                                      : partition.status();
  return {.error_code = transaction_code(added, code, call.version >= 2)};
}

std::int16_t TransactionHandler::append_offsets(const protocol::TxnOffsetCommitRequest& request,
                                                std::span<const PartitionOffset> offsets) const {
  const Result<TopicPartition> partition = directory_.offsets().partition_of(request.group_id);
  if (!partition.ok()) {
    return error::kCoordinatorNotAvailable;
  }
  const ProducerIdAndEpoch producer = producer_of(request);
  const MutexLock lock(mutex_of(request.transactional_id));
  TransactionCode code = TransactionCode::kNone;
  const Status verified = directory_.transactions().verify(
      request.transactional_id, producer, {*partition}, kTransactionVersion, &code);
  if (!verified.ok()) {
    // Clients do not retry CONCURRENT_TRANSACTIONS in this response.
    return code == TransactionCode::kConcurrentTransactions
               ? error::kCoordinatorNotAvailable
               : transaction_code(verified, code, false);
  }
  GroupError refusal = GroupError::kNone;
  const auto permit = directory_.groups().begin_commit(
      {request.group_id, request.generation_id, request.member_id, request.group_instance_id},
      GroupService::CommitKind::kTransactional, &refusal);
  const Status stored = permit.ok() ? directory_.offsets().commit_in_transaction(
                                          request.group_id, producer.id, producer.epoch, offsets)
                                    : permit.status();
  return stored.ok() || refusal != GroupError::kNone ? group_code(refusal)
                                                     : coordinator_code(stored.error());
}

protocol::TxnOffsetCommitResponse TransactionHandler::commit_offsets(
    const protocol::TxnOffsetCommitRequest& request, Call& call) const {
  return commit_valid_offsets<protocol::TxnOffsetCommitResponse>(
      request, check_offsets_access(request, call.access), call,
      [&](std::span<const PartitionOffset> offsets) { return append_offsets(request, offsets); });
}

protocol::EndTxnResponse TransactionHandler::end(const protocol::EndTxnRequest& request,
                                                 Call& call) const {
  if (!call.access.allows_transaction(Operation::kWrite, request.transactional_id)) {
    return {.error_code = error::kTransactionalIdAuthorizationFailed};
  }
  const MutexLock lock(mutex_of(request.transactional_id));
  TransactionCode code = TransactionCode::kNone;
  const Result<ProducerIdAndEpoch> ended =
      directory_.transactions().end(request.transactional_id, producer_of(request),
                                    request.committed, kTransactionVersion, &code);
  return {.error_code = transaction_code(ended.status(), code, call.version >= 2)};
}

protocol::ListTransactionsResponse TransactionHandler::list(
    const protocol::ListTransactionsRequest& request, Call& call) const {
  if (!directory_.transactions().start().ok()) {
    return {.error_code = error::kCoordinatorNotAvailable};
  }
  protocol::ListTransactionsResponse response;
  const std::set states(request.state_filters.begin(), request.state_filters.end());
  const std::set producers(request.producer_id_filters.begin(), request.producer_id_filters.end());
  std::set<std::string> unknown = states;
  for (int status = 0; status <= static_cast<int>(TransactionStatus::kPrepareEpochFence);
       ++status) {
    unknown.erase(std::string(transaction_status_name(static_cast<TransactionStatus>(status))));
  }
  response.unknown_state_filters.assign(unknown.begin(), unknown.end());
  for (const TransactionCoordinator::Description& known : directory_.transactions().list()) {
    const std::string state(transaction_status_name(known.value.status));
    const std::int64_t producer = known.value.producer_id.value();
    if ((states.empty() || states.contains(state)) &&
        (producers.empty() || producers.contains(producer)) &&
        call.access.allows_transaction(Operation::kDescribe, known.transactional_id)) {
      response.transaction_states.push_back({known.transactional_id, producer, state});
    }
  }
  return response;
}

}  // namespace weir::log::broker
