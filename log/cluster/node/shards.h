#pragma once

#include "log/cluster/node/cluster_groups.h"
#include "log/cluster/node/marker_writer.h"
#include "log/cluster/node/transaction_shard.h"

namespace weir::log {

// Connects the shards of one node, and passes each transactional request to its shard.
// Threading: the methods of the two APIs and verify() are thread-safe.
class Shards final : public TransactionApi {
 public:
  // `on_offsets_topic_missing` is called on any thread.
  Shards(ShardContext context, ProducerIdPool::Allocate allocate,
         std::function<void()> on_offsets_topic_missing);
  void start();
  void apply(const MetadataDelta& delta);

  const ShardContext& context() const { return context_; }
  GroupApi& groups() { return groups_; }
  // See TransactionVerifier::verify().
  void verify(const std::string& id, ProducerIdAndEpoch producer,
              std::vector<TopicPartition> partitions, Done<> done);

  void new_producer(Done<ProducerIdAndEpoch> done) override;
  void init(const std::string& id, std::int32_t timeout_ms, std::optional<ProducerIdAndEpoch> known,
            Done<ProducerIdAndEpoch> done) override;
  void add_partitions(const std::string& id, ProducerIdAndEpoch producer,
                      std::vector<TopicPartition> partitions, Done<> done) override;
  void add_offsets(const std::string& id, ProducerIdAndEpoch producer, const std::string& group,
                   Done<> done) override;
  void commit_offsets(TransactionalCommit commit, Done<> done) override;
  void end(const std::string& id, ProducerIdAndEpoch producer, bool commit, Done<> done) override;
  void list(Done<std::vector<ListedTransaction>> done) override;

 private:
  void submit(const std::string& id, TransactionShard::Request request,
              Done<ProducerIdAndEpoch> done);
  void on_verify(const Peer& from, const protocol::VerifyTransaction& question);

  const ShardContext context_;
  const std::function<void()> on_offsets_topic_missing_;
  ProducerIdPool producer_ids_;
  TransactionVerifier verifier_;
  MarkerSender marker_sender_;
  MarkerWriter marker_writer_;
  ShardSet<GroupShard> group_shards_;
  ShardSet<TransactionShard> transaction_shards_;
  ClusterGroups groups_;
};

}  // namespace weir::log
