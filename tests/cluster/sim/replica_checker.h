#pragma once

#include "tests/cluster/sim/history.h"
#include "tests/cluster/sim/sim_node.h"

namespace weir::log::sim {

// Checks the replicas of one node after each of its tasks, and adds what they commit to the
// history. It reads each record once per process.
class ReplicaChecker {
 public:
  ReplicaChecker(Simulation& simulation, History& history)
      : simulation_(simulation), history_(history) {}

  void observe(SimNode& node);

  // Why the node's replica is not yet complete, readable and free of open transactions; empty if it
  // is.
  static std::string lag_of(SimNode& node, const PartitionHistory& partition);
  // Reads the whole replica. Returns its records, or nullopt if some are damaged.
  std::optional<std::vector<LoggedRecord>> audit(SimNode& node, PartitionHistory& partition);

 private:
  struct Watched {
    PartitionHistory* partition = nullptr;
    // Weak, because they must not outlive the process.
    std::weak_ptr<ReplicaView> view;
    std::weak_ptr<Partition> log;
    PartitionOffsets offsets;
    Offset durable;
    Offset verified;
  };
  struct Kept {
    Uuid directory;
    Offset end;
  };

  void find_replicas(SimNode& node);
  void watch(SimNode& node, const TopicPartition& name, const Uuid& topic_id);
  void check(SimNode& node, Watched& watched, Partition& log);
  // A replica that cannot be elected may drop a compacted log to copy it again.
  void notice_recopy(NodeId node, Watched& watched, const PartitionOffsets& offsets);
  void check_offsets(NodeId node, const Watched& watched, const PartitionOffsets& offsets);
  void verify(NodeId node, Watched& watched, Partition& log);

  Simulation& simulation_;
  History& history_;
  std::int32_t life_ = 0;
  Offset applied_ = kNoOffset;
  bool lacks_views_ = false;
  std::map<const PartitionHistory*, Kept> kept_;  // only looked up
  std::vector<Watched> watched_;
};

// Every replica that may become the leader has all committed records.
void check_candidates(Simulation& simulation, PartitionHistory& partition);

}  // namespace weir::log::sim
