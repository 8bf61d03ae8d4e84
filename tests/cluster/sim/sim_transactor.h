#pragma once

#include "tests/cluster/sim/sim_producer.h"

namespace weir::log::sim {

// A transactional producer. Each transaction writes to all `partitions` and commits its own number
// as an offset of the group `name`. It sends one request at a time, in transaction version 0 or 2.
class SimTransactor {
 public:
  SimTransactor(Clients& clients, std::string name, std::vector<TopicPartition> partitions,
                std::int16_t version = 0);

  bool is_idle() const { return is_idle_; }
  void set_abort_percent(std::uint32_t percent) { abort_percent_ = percent; }
  // Delays the requests that must be harmless when they are overtaken: EndTxn, and in version 2 also
  // Produce and TxnOffsetCommit.
  void set_delay_percent(std::uint32_t percent, bool shares_connections = false);
  std::size_t transactions() const { return transactions_.size(); }
  // Requires: the cluster has been audited. It runs the simulation.
  void audit();

 private:
  enum class Step { kInitialize, kAddPartitions, kProduce, kAddOffsets, kCommitOffsets, kEnd };
  struct Transaction {
    std::vector<Write> writes;
    bool asks_commit = false;
    bool is_confirmed = false;
  };

  void step();
  void begin();
  void initialize();
  void add_partitions();
  void produce();
  void commit_offsets();
  void end();
  // Goes on with `next`, repeats the step, or starts over with a new epoch.
  void proceed(std::int16_t code, Step next);
  void locate();
  std::int64_t audit_records();

  Clients& clients_;
  Simulation& simulation_;
  const std::string name_;
  const std::vector<TopicPartition> partitions_;
  const std::int16_t version_;
  KafkaClient client_;
  NodeId coordinator_ = kNoNode;
  NodeId group_coordinator_ = kNoNode;
  BatchBuilder::Producer producer_;
  std::int32_t next_sequence_ = 0;  // the same in all partitions
  Step step_ = Step::kInitialize;
  std::size_t written_ = 0;
  std::vector<Transaction> transactions_;
  std::uint32_t abort_percent_ = 20;
  bool is_idle_ = false;
};

// Runs until the group's coordinator returns the committed offset; -1 if there is none.
std::int64_t fetch_committed(Clients& clients, KafkaClient& client, const std::string& group,
                             const TopicPartition& partition);
protocol::OffsetFetchRequest offset_fetch(const std::string& group, const TopicPartition& name);
// nullopt after any error.
std::optional<std::int64_t> offset_in(const protocol::OffsetFetchResponse* response);

}  // namespace weir::log::sim
