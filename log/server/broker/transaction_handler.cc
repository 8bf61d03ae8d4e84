#include "log/server/broker/transaction_handler.h"

#include "log/server/broker/offset_commit.h"

#include <algorithm>
#include <re2/re2.h>

namespace weir::log::broker {
namespace {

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

// EndTxn and TxnOffsetCommit mean transaction version 2 from their version 5 on.
std::int16_t transaction_version_of(const Call& call) {
  return call.version >= 5 ? 2 : 0;
}

protocol::DescribeTransactionsResponse::TransactionState describe_transaction(
    const std::string& id, ErrorCode code, const TransactionValue& value,
    const Authorizer& access) {
  protocol::DescribeTransactionsResponse::TransactionState state{code, id};
  if (code != error::kNone) {
    return state;
  }
  state.transaction_state = transaction_status_name(value.status);
  state.transaction_timeout_ms = value.timeout_ms;
  state.transaction_start_time_ms = value.start;
  state.producer_id = value.producer_id.value();
  state.producer_epoch = value.producer_epoch.value();
  for (const auto& [topic, partitions] :
       value.partitions.value_or(std::vector<TransactionValue::TopicPartitions>())) {
    if (access.permits(Operation::kDescribe, ResourceType::kTopic, topic)) {
      auto& entry = state.topics.emplace_back();
      entry.topic = topic;
      for (const PartitionId index : partitions) {
        entry.partitions.push_back(index.value());
      }
    }
  }
  return state;
}

// Null if it is invalid or too large.
std::shared_ptr<const RE2> compile_id_pattern(const std::string& pattern) {
  constexpr std::size_t kPatternBytesMax = 1000;
  if (pattern.size() > kPatternBytesMax) {
    return nullptr;
  }
  RE2::Options options(RE2::Quiet);
  options.set_max_mem(1 << 20);
  auto compiled = std::make_shared<const RE2>(pattern, options);
  return compiled->ok() ? compiled : nullptr;
}

// `pattern` may be null.
protocol::ListTransactionsResponse list_response(const protocol::ListTransactionsRequest& request,
                                                 const RE2* pattern, Timestamp now,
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
        (request.duration_filter < 0 || now - known.value.start > request.duration_filter) &&
        (pattern == nullptr || RE2::FullMatch(known.transactional_id, *pattern)) &&
        access.permits(Operation::kDescribe, ResourceType::kTransactionalId,
                       known.transactional_id)) {
      response.transaction_states.push_back({known.transactional_id, producer, state});
    }
  }
  return response;
}

}  // namespace

TransactionHandler::TransactionHandler(LogDirectory& directory, const BrokerOptions& options)
    : clock_(directory.clock()), transactions_(transaction_access(directory, options)) {}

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
      transactions_(call.session.waits)->new_producer(std::move(done));
    } else {
      done(error::kClusterAuthorizationFailed, {});
    }
  } else if (!call.access.allows_transaction(Operation::kWrite, *request.transactional_id)) {
    done(error::kTransactionalIdAuthorizationFailed, {});
  } else if ((request.producer_id == -1) != (request.producer_epoch == -1)) {
    done(error::kInvalidRequest, {});
  } else {
    transactions_(call.session.waits)
        ->init(*request.transactional_id, request.transaction_timeout_ms,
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
  const ProducerIdAndEpoch producer{ProducerId(request.v3_and_below_producer_id),
                                    ProducerEpoch(request.v3_and_below_producer_epoch)};
  transactions_(call.session.waits)
      ->add_partitions({id, producer, call.session.number}, std::move(partitions), std::move(done));
}

void TransactionHandler::add_offsets(const protocol::AddOffsetsToTxnRequest& request,
                                     Call& call) const {
  Done<> done = reply_with<>(call, [knows_fenced = call.version >= 2](ErrorCode code) {
    return protocol::AddOffsetsToTxnResponse{.error_code = client_code(code, knows_fenced)};
  });
  if (const std::int16_t refusal = check_offsets_access(request, call.access);
      refusal != error::kNone) {
    done(refusal);
    return;
  }
  transactions_(call.session.waits)
      ->add_offsets({request.transactional_id, producer_of(request), call.session.number},
                    request.group_id, std::move(done));
}

void TransactionHandler::commit_offsets(const protocol::TxnOffsetCommitRequest& request,
                                        Call& call) const {
  const auto store = [&](std::vector<PartitionOffset> offsets, Done<> done) {
    transactions_(call.session.waits)
        ->commit_offsets(
            {request.transactional_id,
             producer_of(request),
             {request.group_id, request.generation_id, request.member_id,
              request.group_instance_id},
             std::move(offsets),
             transaction_version_of(call)},
            [reply = std::move(done), knows_abortable = call.version >= 4](ErrorCode code) {
              // Clients do not retry CONCURRENT_TRANSACTIONS in this response.
              reply(code == error::kConcurrentTransactions
                        ? error::kCoordinatorNotAvailable
                        : client_code(code, false, knows_abortable));
            });
  };
  commit_valid_offsets<protocol::TxnOffsetCommitResponse>(
      request, check_offsets_access(request, call.access), call, store);
}

void TransactionHandler::end(const protocol::EndTxnRequest& request, Call& call) const {
  const auto respond = [responder = call.responder, knows_fenced = call.version >= 2](
                           ErrorCode code, ProducerIdAndEpoch next) {
    if (code == code_of(TransactionCode::kStaleConnection)) {
      return Reply{{},
                   "an EndTxn request may be a delayed copy, because its producer has used a newer "
                   "connection or its coordinator has moved; the client should repeat it"};
    }
    return responder.encode(protocol::EndTxnResponse{.error_code = client_code(code, knows_fenced),
                                                     .producer_id = next.id.value(),
                                                     .producer_epoch = next.epoch.value()});
  };
  Done<ProducerIdAndEpoch> done = reply_with<ProducerIdAndEpoch>(call, respond);
  if (!call.access.allows_transaction(Operation::kWrite, request.transactional_id)) {
    done(error::kTransactionalIdAuthorizationFailed, {});
    return;
  }
  transactions_(call.session.waits)
      ->end({request.transactional_id, producer_of(request), call.session.number},
            request.committed, transaction_version_of(call), std::move(done));
}

void TransactionHandler::describe(const protocol::DescribeTransactionsRequest& request,
                                  Call& call) const {
  std::vector<std::string> ids;
  std::set<std::string_view> seen;
  for (const std::string& id : request.transactional_ids) {
    if (seen.insert(id).second) {
      ids.push_back(id);
    }
  }
  const auto respond = [&access = call.access, ids](const Answers<ListedTransaction>& answers) {
    protocol::DescribeTransactionsResponse response;
    response.transaction_states.reserve(ids.size());
    for (std::size_t i = 0; i < ids.size(); ++i) {
      const auto& [code, known] = answers[i];
      response.transaction_states.push_back(
          describe_transaction(ids[i], code, known.value, access));
    }
    return response;
  };
  const PendingReply<ListedTransaction> reply(call, ids.size(), respond);
  for (std::size_t i = 0; i < ids.size(); ++i) {
    if (!call.access.allows_transaction(Operation::kDescribe, ids[i])) {
      reply.part(i)(error::kTransactionalIdAuthorizationFailed, {});
    } else if (ids[i].empty()) {
      reply.part(i)(error::kInvalidRequest, {});
    } else {
      transactions_(call.session.waits)->describe(ids[i], reply.part(i));
    }
  }
}

void TransactionHandler::list(const protocol::ListTransactionsRequest& request, Call& call) const {
  using protocol::ListTransactionsResponse;
  const std::string text = request.transactional_id_pattern.value_or("");
  const std::shared_ptr<const RE2> pattern = text.empty() ? nullptr : compile_id_pattern(text);
  if (!text.empty() && pattern == nullptr) {
    call.responder.send(ListTransactionsResponse{.error_code = error::kInvalidRegularExpression});
    return;
  }
  const auto respond = [&access = call.access, request, pattern, now = clock_.now()](
                           ErrorCode code, const std::vector<ListedTransaction>& all) {
    return code == error::kNone ? list_response(request, pattern.get(), now, all, access)
                                : ListTransactionsResponse{.error_code = code};
  };
  transactions_(call.session.waits)
      ->list(reply_with<std::vector<ListedTransaction>>(call, respond));
}

}  // namespace weir::log::broker
