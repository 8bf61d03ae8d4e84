#pragma once

#include "tests/cluster/sim/kafka_client.h"

namespace weir::log::sim {

// Reads one partition from its leader and from its followers, and compares what it receives with
// the history.
class SimConsumer {
 public:
  SimConsumer(Clients& clients, TopicPartition partition, bool reads_committed);

  // Whether it has read all that is committed.
  bool is_at_end() const;

 private:
  using Fetched = protocol::FetchResponse::Partition;
  void fetch();
  void on_response(NodeId node, const protocol::FetchResponse* response);
  void take(NodeId node, const Fetched& fetched, PartitionHistory& partition);
  void check_outcome(const LoggedRecord& record, const Fetched& fetched,
                     const PartitionHistory& partition);

  Clients& clients_;
  Simulation& simulation_;
  const TopicPartition name_;
  const bool reads_committed_;
  KafkaClient client_;
  Offset position_;
};

}  // namespace weir::log::sim
