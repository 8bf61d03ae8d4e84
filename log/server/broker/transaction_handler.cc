#include "log/server/broker/transaction_handler.h"

#include "log/server/broker/local_transactions.h"
#include "log/server/broker/offset_commit.h"

#include <algorithm>

namespace weir::log::broker {
namespace {

template <class Response>
Done<> reply_with_code(Call& call) {
  return reply_with<>(call, [knows_fenced = call.version >= 2](ErrorCode code) {
    return Response{.error_code = client_code(code, knows_fenced)};
  });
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

std::int16_t check_added_topic(const std::string& topic, const Authorizer& access) {
  return is_internal_topic(topic) || !access.allows_topic(Operation::kWrite, topic)
             ? error::kTopicAuthorizationFailed
             : error::kNone;
}

void set_remaining_results(protocol::AddPartitionsToTxnResponse& response, ErrorCode code) {
  for (auto& topic : response.results_by_topic_v3_and_below) {
    for (auto& result : topic.results_by_partition) {
      if (result.partition_error_code == error::kNone) {
        result.partition_error_code = code;
      }
    }
  }
}

protocol::ListTransactionsResponse list_response(const protocol::ListTransactionsRequest& request,
                                                 const std::vector<ListedTransaction>& all,
                                                 const Authorizer& access) {
  protocol::ListTransactionsResponse response;
  const std::set states(request.state_filters.begin(), request.state_filters.end());
  const std::set producers(request.producer_id_filters.begin(), request.producer_id_filters.end());
  std::set<std::string> unknown = states;
  for (int status = 0; status <= static_cast<int>(TransactionStatus::kPrepareEpochFence);
       ++status) {
    unknown.erase(std::string(transaction_status_name(static_cast<TransactionStatus>(status))));
  }
  response.unknown_state_filters.assign(unknown.begin(), unknown.end());
  for (const ListedTransaction& known : all) {
    const std::string state(transaction_status_name(known.value.status));
    const std::int64_t producer = known.value.producer_id.value();
    if ((states.empty() || states.contains(state)) &&
        (producers.empty() || producers.contains(producer)) &&
        access.permits(Operation::kDescribe, ResourceType::kTransactionalId,
                       known.transactional_id)) {
      response.transaction_states.push_back({known.transactional_id, producer, state});
    }
  }
  return response;
}

}  // namespace

TransactionHandler::TransactionHandler(LogDirectory& directory, const BrokerOptions& options)
    : transactions_(transaction_api(directory, options)) {}

void TransactionHandler::init_producer_id(const protocol::InitProducerIdRequest& request,
                                          Call& call) const {
  using protocol::InitProducerIdResponse;
  const auto respond = [knows_fenced = call.version >= 4](ErrorCode code,
                                                          ProducerIdAndEpoch producer) {
    return code == error::kNone
               ? InitProducerIdResponse{.producer_id = producer.id.value(),
                                        .producer_epoch = producer.epoch.value()}
               : InitProducerIdResponse{.error_code = client_code(code, knows_fenced)};
  };
  Done<ProducerIdAndEpoch> done = reply_with<ProducerIdAndEpoch>(call, respond);
  if (!request.transactional_id) {
    if (call.access.permits(Operation::kIdempotentWrite, ResourceType::kCluster, kClusterName) ||
        call.access.allows_writing_any_topic()) {
      transactions_->new_producer(std::move(done));
    } else {
      done(error::kClusterAuthorizationFailed, {});
    }
  } else if (!call.access.allows_transaction(Operation::kWrite, *request.transactional_id)) {
    done(error::kTransactionalIdAuthorizationFailed, {});
  } else if ((request.producer_id == -1) != (request.producer_epoch == -1)) {
    done(error::kInvalidRequest, {});
  } else {
    transactions_->init(
        *request.transactional_id, request.transaction_timeout_ms,
        request.producer_id == -1 ? std::nullopt : std::optional(producer_of(request)),
        std::move(done));
  }
}

void TransactionHandler::add_partitions(const protocol::AddPartitionsToTxnRequest& request,
                                        Call& call) const {
  const std::string& id = request.v3_and_below_transactional_id;
  protocol::AddPartitionsToTxnResponse response;
  std::vector<TopicPartition> partitions;
  std::set<std::pair<std::string_view, std::int32_t>> seen;
  const bool is_allowed = call.access.allows_transaction(Operation::kWrite, id);
  bool is_valid = true;
  for (const auto& topic : request.v3_and_below_topics) {
    auto& entry = response.results_by_topic_v3_and_below.emplace_back();
    entry.name = topic.name;
    const std::int16_t refusal = is_allowed ? check_added_topic(topic.name, call.access)
                                            : error::kTransactionalIdAuthorizationFailed;
    for (const std::int32_t index : topic.partitions) {
      const bool is_unknown =
          refusal == error::kNone && !call.session.partitions.exists(topic.name, index);
      const std::int16_t code = is_unknown ? error::kUnknownTopicOrPartition : refusal;
      entry.results_by_partition.push_back({index, code});
      if (code != error::kNone) {
        is_valid = false;
      } else if (seen.insert({topic.name, index}).second) {
        partitions.push_back({topic.name, PartitionId(index)});
      }
    }
  }
  Done<> done = reply_with<>(call, [checked = std::move(response),
                                    knows_fenced = call.version >= 2](ErrorCode shared) mutable {
    set_remaining_results(checked, client_code(shared, knows_fenced));
    return std::move(checked);
  });
  if (!is_valid || partitions.empty()) {
    done(error::kOperationNotAttempted);
    return;
  }
  transactions_->add_partitions(id,
                                {ProducerId(request.v3_and_below_producer_id),
                                 ProducerEpoch(request.v3_and_below_producer_epoch)},
                                std::move(partitions), std::move(done));
}

void TransactionHandler::add_offsets(const protocol::AddOffsetsToTxnRequest& request,
                                     Call& call) const {
  Done<> done = reply_with_code<protocol::AddOffsetsToTxnResponse>(call);
  if (const std::int16_t refusal = check_offsets_access(request, call.access);
      refusal != error::kNone) {
    done(refusal);
    return;
  }
  transactions_->add_offsets(request.transactional_id, producer_of(request), request.group_id,
                             std::move(done));
}

void TransactionHandler::commit_offsets(const protocol::TxnOffsetCommitRequest& request,
                                        Call& call) const {
  const auto store = [&](std::vector<PartitionOffset> offsets, Done<> done) {
    transactions_->commit_offsets(
        {request.transactional_id,
         producer_of(request),
         {request.group_id, request.generation_id, request.member_id, request.group_instance_id},
         std::move(offsets)},
        [reply = std::move(done)](ErrorCode code) {
          // Clients do not retry CONCURRENT_TRANSACTIONS in this response.
          reply(code == error::kConcurrentTransactions ? error::kCoordinatorNotAvailable
                                                       : client_code(code, false));
        });
  };
  commit_valid_offsets<protocol::TxnOffsetCommitResponse>(
      request, check_offsets_access(request, call.access), call, store);
}

void TransactionHandler::end(const protocol::EndTxnRequest& request, Call& call) const {
  Done<> done = reply_with_code<protocol::EndTxnResponse>(call);
  if (!call.access.allows_transaction(Operation::kWrite, request.transactional_id)) {
    done(error::kTransactionalIdAuthorizationFailed);
    return;
  }
  transactions_->end(request.transactional_id, producer_of(request), request.committed,
                     std::move(done));
}

void TransactionHandler::list(const protocol::ListTransactionsRequest& request, Call& call) const {
  const auto respond = [&access = call.access, request](ErrorCode code,
                                                        const std::vector<ListedTransaction>& all) {
    return code == error::kNone ? list_response(request, all, access)
                                : protocol::ListTransactionsResponse{.error_code = code};
  };
  transactions_->list(reply_with<std::vector<ListedTransaction>>(call, respond));
}

}  // namespace weir::log::broker
