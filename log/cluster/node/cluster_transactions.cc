#include "log/cluster/node/cluster_transactions.h"

#include "log/coordinator/group/offsets_codec.h"
#include "log/coordinator/transaction/transactions.h"

#include <utility>

namespace weir::log {
namespace {

Done<ProducerIdAndEpoch> ignoring_producer(Done<> done) {
  return
      [reply = std::move(done)](ErrorCode code, ProducerIdAndEpoch /*producer*/) { reply(code); };
}

}  // namespace

ClusterTransactions::ClusterTransactions(const ShardContext& context,
                                         ProducerIdPool::Allocate allocate, GroupApi& groups,
                                         std::function<void()> on_offsets_topic_missing)
    : context_(context),
      groups_(groups),
      on_offsets_topic_missing_(std::move(on_offsets_topic_missing)),
      producer_ids_(context_, std::move(allocate)),
      verifier_(context_),
      marker_sender_(context_),
      marker_writer_(context_),
      shards_(context_, kTransactionTopic, [this](std::shared_ptr<PartitionView> view) {
        return std::make_shared<TransactionShard>(context_, std::move(view), marker_sender_,
                                                  producer_ids_);
      }) {
  context_.messenger.on<protocol::VerifyTransaction>(
      context_.queue, [this](const Peer& from, const protocol::VerifyTransaction& question) {
        on_verify(from, question);
      });
}

void ClusterTransactions::tick() {
  shards_.tick();
  marker_sender_.retry();
  verifier_.tick();
}

void ClusterTransactions::apply(const MetadataDelta& delta) {
  marker_writer_.apply(delta);
  shards_.apply(delta);
  marker_sender_.retry();
}

void ClusterTransactions::verify(const std::string& id, ProducerIdAndEpoch producer,
                                 std::vector<TopicPartition> partitions,
                                 std::int16_t client_version, Done<> done) {
  context_.queue.post(
      [this, id, producer, asked = std::move(partitions), adds = client_version >= 2,
       reply = std::move(done)] { verifier_.verify(id, producer, asked, adds, reply); });
}

// Without a reply the sender asks again, possibly another node.
void ClusterTransactions::on_verify(const Peer& from, const protocol::VerifyTransaction& question) {
  const auto [status, shard] = shards_.find(question.transactional_id);
  if (status != protocol::error::kNone) {
    return;
  }
  AddPartitions request{
      .transactional_id = question.transactional_id,
      .producer = {ProducerId(question.producer_id), ProducerEpoch(question.producer_epoch)},
      .partitions = {},
      .client_version = static_cast<std::int16_t>(question.adds ? 2 : 0),
      .verify_only = !question.adds};
  for (const auto& asked : question.partitions) {
    request.partitions.push_back({asked.topic, PartitionId(asked.partition)});
    // This node's metadata may lag behind the sender's. MarkerSender takes an unknown partition for
    // a deleted one, and would complete the transaction without its marker.
    if (question.adds && context_.leader_of(request.partitions.back()).topic_id.is_zero()) {
      return;
    }
  }
  const auto reply = [this, from, id = question.id, epoch = shard->log().epoch()](ErrorCode code) {
    if (code != protocol::error::kNotCoordinator) {
      context_.messenger.send(
          from.id, protocol::TransactionVerified{from.incarnation, id, code, epoch.value()});
    }
  };
  shard->submit(std::move(request), ignoring_producer(reply));
}

void ClusterTransactions::submit(const std::string& id, TransactionShard::Request request,
                                 Done<ProducerIdAndEpoch> done) {
  shards_.run(id, std::move(done),
              [asked = std::move(request)](TransactionShard& shard,
                                           Done<ProducerIdAndEpoch> reply) mutable {
                shard.submit(std::move(asked), std::move(reply));
              });
}

void ClusterTransactions::new_producer(Done<ProducerIdAndEpoch> done) {
  context_.queue.post([this, reply = std::move(done)] {
    producer_ids_.take(
        [reply](ErrorCode code, ProducerId id) { reply(code, {id, ProducerEpoch(0)}); });
  });
}

void ClusterTransactions::init(const std::string& id, std::int32_t timeout_ms,
                               std::optional<ProducerIdAndEpoch> known,
                               Done<ProducerIdAndEpoch> done) {
  submit(id, InitProducerId{0, id, timeout_ms, known, std::nullopt}, std::move(done));
}

void ClusterTransactions::add_partitions(const TransactionalClient& client,
                                         std::vector<TopicPartition> partitions, Done<> done) {
  submit(client.transactional_id,
         AddPartitions{.transactional_id = client.transactional_id,
                       .producer = client.producer,
                       .partitions = std::move(partitions),
                       .client_version = 0,
                       .connection = client.connection},
         ignoring_producer(std::move(done)));
}

void ClusterTransactions::add_offsets(const TransactionalClient& client, const std::string& group,
                                      Done<> done) {
  if (const auto partition = context_.partition_for(kOffsetsTopic, group)) {
    add_partitions(client, {*partition}, std::move(done));
  } else {
    on_offsets_topic_missing_();
    done(protocol::error::kCoordinatorLoadInProgress);
  }
}

// The addition waits for the marker of the previous transaction, which would revoke the guard that
// the group's shard takes. So it is a step of its own.
void ClusterTransactions::commit_offsets(TransactionalCommit commit, Done<> done) {
  const auto partition = context_.partition_for(kOffsetsTopic, commit.who.group);
  if (commit.client_version < 2 || !partition) {
    commit_added_offsets(std::move(commit), std::move(done));
    return;
  }
  const std::string id = commit.transactional_id;
  const ProducerIdAndEpoch producer = commit.producer;
  verify(id, producer, {*partition}, 2,
         [this, asked = std::move(commit), reply = std::move(done)](ErrorCode code) mutable {
           if (code == protocol::error::kNone) {
             commit_added_offsets(std::move(asked), std::move(reply));
           } else {
             reply(code);
           }
         });
}

void ClusterTransactions::commit_added_offsets(TransactionalCommit commit, Done<> done) {
  VerifyPartition check = [this, id = commit.transactional_id, producer = commit.producer](
                              const TopicPartition& name, Done<> verified) {
    verify(id, producer, {name}, 0, std::move(verified));
  };
  groups_.commit_in_transaction(std::move(commit), std::move(check), std::move(done));
}

void ClusterTransactions::end(const TransactionalClient& client, bool commit,
                              std::int16_t client_version, Done<ProducerIdAndEpoch> done) {
  submit(client.transactional_id,
         EndTransaction{0, client.transactional_id, client.producer, commit, client_version,
                        std::nullopt, client.connection},
         std::move(done));
}

void ClusterTransactions::describe(const std::string& id, Done<ListedTransaction> done) {
  shards_.run(id, std::move(done),
              [id](const TransactionShard& shard, const Done<ListedTransaction>& reply) {
                std::optional<ListedTransaction> found = shard.describe(id);
                const ErrorCode code =
                    found ? protocol::error::kNone : protocol::error::kTransactionalIdNotFound;
                reply(code, std::move(found).value_or(ListedTransaction()));
              });
}

void ClusterTransactions::list(Done<std::vector<ListedTransaction>> done) {
  shards_.list(std::move(done));
}

}  // namespace weir::log
