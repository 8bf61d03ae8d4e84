#pragma once

#include "log/cluster/controller/controller_client.h"
#include "log/cluster/replica/replica_manager.h"
#include "log/coordinator/api/coordinator_api.h"

#include <array>
#include <atomic>
#include <functional>
#include <memory>
#include <string>

namespace weir::log {

class Shards;  // log/cluster/node/shards.h

// The group and transaction coordinators of a cluster node: one for each partition of
// `__consumer_offsets` and `__transaction_state` that it leads.
//
// Threading: thread-safe, except as noted. No call waits for replication or for a sync.
class Coordinators {
 public:
  Coordinators(NodeContext& context, ControllerClient& controller, ReplicaManager& replicas);
  // Both run on NodeContext::coordination; apply() after the ReplicaManager has applied the delta.
  void start();
  void apply(const MetadataDelta& delta);

  enum class Kind { kGroup, kTransaction };
  // kNoNode while the partition has no leader. A missing internal topic is requested.
  NodeId find(Kind kind, const std::string& key);

  // Asks the transaction's coordinator whether `partitions` are in the producer's open transaction.
  // `done` runs once, on any thread, within a few seconds, with an error code of the Kafka protocol
  // that suits a Produce response: if the coordinator cannot tell yet, NOT_ENOUGH_REPLICAS.
  void verify(const std::string& transactional_id, ProducerIdAndEpoch producer,
              std::vector<TopicPartition> partitions, std::function<void(std::int16_t)> done);

  // For the request handlers, which must not outlive the node.
  std::shared_ptr<GroupApi> groups() const;
  std::shared_ptr<TransactionApi> transactions() const;

 private:
  void request_topic(Kind kind);

  ControllerClient& controller_;
  std::array<std::atomic<bool>, 2> is_requested_ = {};  // by Kind
  const std::shared_ptr<Shards> shards_;
};

}  // namespace weir::log
