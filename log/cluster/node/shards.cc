#include "log/cluster/node/shards.h"

#include "log/coordinator/transaction/transactions.h"

#include <utility>

namespace weir::log {
namespace {

Done<ProducerIdAndEpoch> ignoring_producer(Done<> done) {
  return
      [reply = std::move(done)](ErrorCode code, ProducerIdAndEpoch /*producer*/) { reply(code); };
}

}  // namespace

Shards::Shards(ShardContext context, ProducerIdPool::Allocate allocate,
               std::function<void()> on_offsets_topic_missing)
    : context_(std::move(context)),
      on_offsets_topic_missing_(std::move(on_offsets_topic_missing)),
      producer_ids_(context_, std::move(allocate)),
      verifier_(context_),
      marker_sender_(context_),
      marker_writer_(context_),
      group_shards_(context_, kOffsetsTopic,
                    [this](std::shared_ptr<ReplicaView> view) {
                      return std::make_shared<GroupShard>(context_, std::move(view));
                    }),
      transaction_shards_(context_, kTransactionTopic,
                          [this](std::shared_ptr<ReplicaView> view) {
                            return std::make_shared<TransactionShard>(
                                context_, std::move(view), marker_sender_, producer_ids_);
                          }),
      groups_(group_shards_) {
  context_.messenger.on<protocol::VerifyTransaction>(
      context_.queue, [this](const Peer& from, const protocol::VerifyTransaction& question) {
        on_verify(from, question);
      });
}

void Shards::start() {
  context_.queue.every(std::chrono::milliseconds(100), [this] {
    group_shards_.tick();
    transaction_shards_.tick();
    marker_sender_.retry();
    verifier_.tick();
  });
}

void Shards::apply(const MetadataDelta& delta) {
  marker_writer_.apply(delta);
  group_shards_.apply(delta);
  transaction_shards_.apply(delta);
  marker_sender_.retry();
  if (!delta.removed.empty()) {
    group_shards_.for_each([&delta](GroupShard& shard) { shard.on_topics_removed(delta.removed); });
  }
}

void Shards::verify(const std::string& id, ProducerIdAndEpoch producer,
                    std::vector<TopicPartition> partitions, Done<> done) {
  context_.queue.post([this, id, producer, asked = std::move(partitions), reply = std::move(done)] {
    verifier_.verify(id, producer, asked, reply);
  });
}

// Without a reply the sender asks again, possibly another node.
void Shards::on_verify(const Peer& from, const protocol::VerifyTransaction& question) {
  const auto [status, shard] = transaction_shards_.find(question.transactional_id);
  if (status != protocol::error::kNone) {
    return;
  }
  AddPartitions request{
      .transactional_id = question.transactional_id,
      .producer = {ProducerId(question.producer_id), ProducerEpoch(question.producer_epoch)},
      .partitions = {},
      .client_version = kClientTransactionVersion,
      .verify_only = true};
  for (const auto& asked : question.partitions) {
    request.partitions.push_back({asked.topic, PartitionId(asked.partition)});
  }
  const auto reply = [this, from, id = question.id, epoch = shard->log().epoch()](ErrorCode code) {
    if (code != protocol::error::kNotCoordinator) {
      context_.messenger.send(
          from.id, protocol::TransactionVerified{from.incarnation, id, code, epoch.value()});
    }
  };
  shard->submit(std::move(request), ignoring_producer(reply));
}

void Shards::submit(const std::string& id, TransactionShard::Request request,
                    Done<ProducerIdAndEpoch> done) {
  transaction_shards_.run(id, std::move(done),
                          [asked = std::move(request)](TransactionShard& shard,
                                                       Done<ProducerIdAndEpoch> reply) mutable {
                            shard.submit(std::move(asked), std::move(reply));
                          });
}

void Shards::new_producer(Done<ProducerIdAndEpoch> done) {
  context_.queue.post([this, reply = std::move(done)] {
    producer_ids_.take(
        [reply](ErrorCode code, ProducerId id) { reply(code, {id, ProducerEpoch(0)}); });
  });
}

void Shards::init(const std::string& id, std::int32_t timeout_ms,
                  std::optional<ProducerIdAndEpoch> known, Done<ProducerIdAndEpoch> done) {
  submit(id, InitProducerId{0, id, timeout_ms, known, std::nullopt}, std::move(done));
}

void Shards::add_partitions(const std::string& id, ProducerIdAndEpoch producer,
                            std::vector<TopicPartition> partitions, Done<> done) {
  submit(id,
         AddPartitions{0, id, producer, std::move(partitions), kClientTransactionVersion, false},
         ignoring_producer(std::move(done)));
}

void Shards::add_offsets(const std::string& id, ProducerIdAndEpoch producer,
                         const std::string& group, Done<> done) {
  if (const auto partition = context_.partition_for(kOffsetsTopic, group)) {
    add_partitions(id, producer, {*partition}, std::move(done));
  } else {
    on_offsets_topic_missing_();
    done(protocol::error::kCoordinatorLoadInProgress);
  }
}

void Shards::commit_offsets(TransactionalCommit commit, Done<> done) {
  const std::string group = commit.who.group;
  group_shards_.run(group, std::move(done),
                    [this, asked = std::move(commit)](GroupShard& shard, Done<> reply) mutable {
                      shard.commit_in_transaction(std::move(asked), verifier_, std::move(reply));
                    });
}

void Shards::end(const std::string& id, ProducerIdAndEpoch producer, bool commit, Done<> done) {
  submit(id, EndTransaction{0, id, producer, commit, kClientTransactionVersion, std::nullopt},
         ignoring_producer(std::move(done)));
}

void Shards::list(Done<std::vector<ListedTransaction>> done) {
  transaction_shards_.list(std::move(done));
}

}  // namespace weir::log
