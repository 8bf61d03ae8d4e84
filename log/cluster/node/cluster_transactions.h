#pragma once

#include "log/cluster/node/marker_writer.h"
#include "log/cluster/node/transaction_shard.h"
#include "log/cluster/node/transaction_verifier.h"
#include "log/coordinator/api/group_api.h"
#include "log/coordinator/runtime/shard_set.h"

namespace weir::log {

// The transaction coordinators of one node, and its part in the transactions of other nodes.
// Threading: the methods of the API are thread-safe; the others run on the context's queue.
class ClusterTransactions final : public TransactionApi {
 public:
  // `on_offsets_topic_missing` is called on any thread.
  ClusterTransactions(const ShardContext& context, ProducerIdPool::Allocate allocate,
                      GroupApi& groups, std::function<void()> on_offsets_topic_missing);
  void tick();
  void apply(const MetadataDelta& delta);

  void new_producer(Done<ProducerIdAndEpoch> done) override;
  void init(const std::string& id, std::int32_t timeout_ms, std::optional<ProducerIdAndEpoch> known,
            Done<ProducerIdAndEpoch> done) override;
  void add_partitions(const TransactionalClient& client, std::vector<TopicPartition> partitions,
                      Done<> done) override;
  void add_offsets(const TransactionalClient& client, const std::string& group,
                   Done<> done) override;
  void commit_offsets(TransactionalCommit commit, Done<> done) override;
  void end(const TransactionalClient& client, bool commit, std::int16_t client_version,
           Done<ProducerIdAndEpoch> done) override;
  void describe(const std::string& id, Done<ListedTransaction> done) override;
  void list(Done<std::vector<ListedTransaction>> done) override;
  void verify(const std::string& id, ProducerIdAndEpoch producer,
              std::vector<TopicPartition> partitions, std::int16_t client_version,
              Done<> done) override;

 private:
  void submit(const std::string& id, TransactionShard::Request request,
              Done<ProducerIdAndEpoch> done);
  void commit_added_offsets(TransactionalCommit commit, Done<> done);
  void on_verify(const Peer& from, const protocol::VerifyTransaction& question);

  const ShardContext& context_;
  GroupApi& groups_;
  const std::function<void()> on_offsets_topic_missing_;
  ProducerIdPool producer_ids_;
  TransactionVerifier verifier_;
  MarkerSender marker_sender_;
  MarkerWriter marker_writer_;
  ShardSet<TransactionShard> shards_;
};

}  // namespace weir::log
