#include "log/cluster/node/transaction_verifier.h"

#include "log/coordinator/transaction/transactions.h"

#include <chrono>
#include <utility>

namespace weir::log {

TransactionVerifier::TransactionVerifier(const ShardContext& context) : context_(context) {
  context.messenger.on<protocol::TransactionVerified>(
      context.queue, [this](const Peer& /*from*/, const protocol::TransactionVerified& reply) {
        on_reply(reply);
      });
}

void TransactionVerifier::verify(const std::string& transactional_id, ProducerIdAndEpoch producer,
                                 const std::vector<TopicPartition>& partitions, bool adds,
                                 Done<> done) {
  constexpr std::size_t kQuestionsMax = 100'000;
  const auto coordinator = context_.partition_for(kTransactionTopic, transactional_id);
  if (!coordinator || questions_.size() >= kQuestionsMax) {
    done(protocol::error::kCoordinatorNotAvailable);
    return;
  }
  const std::int64_t id = next_id_++;
  Question& question = questions_[id];
  question = {{id, transactional_id, producer.id.value(), producer.epoch.value(), {}, adds},
              *coordinator,
              context_.clock.monotonic(),
              std::move(done)};
  for (const TopicPartition& name : partitions) {
    question.message.partitions.push_back({name.topic, name.partition.value()});
  }
  send(question);
}

void TransactionVerifier::send(const Question& question) const {
  if (const NodeId node = context_.leader_of(question.coordinator).node; node != kNoNode) {
    context_.messenger.send(node, question.message);
  }
}

void TransactionVerifier::on_reply(const protocol::TransactionVerified& reply) {
  const auto found = questions_.find(reply.id);
  if (reply.incarnation != context_.messenger.self().incarnation || found == questions_.end() ||
      reply.coordinator_epoch < context_.leader_of(found->second.coordinator).epoch.value()) {
    return;
  }
  questions_.extract(found).mapped().done(reply.error_code);
}

void TransactionVerifier::tick() {
  constexpr auto kVerifyTimeout = std::chrono::seconds(3);
  constexpr auto kAskAgainAfter = std::chrono::milliseconds(50);
  const MonotonicTime now = context_.clock.monotonic();
  while (!questions_.empty() && now - questions_.begin()->second.asked_at >= kVerifyTimeout) {
    questions_.extract(questions_.begin()).mapped().done(protocol::error::kCoordinatorNotAvailable);
  }
  for (const auto& [id, question] : questions_) {
    if (now - question.asked_at >= kAskAgainAfter) {
      send(question);
    }
  }
}

}  // namespace weir::log
