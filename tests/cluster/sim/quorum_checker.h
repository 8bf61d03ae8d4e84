#pragma once

#include "tests/cluster/sim/controller_checker.h"
#include "tests/cluster/sim/sim_node.h"

namespace weir::log::sim {

// Checks Raft's invariants on each node's metadata log and on the messages between the nodes, and
// passes each newly committed batch to the ControllerChecker.
class QuorumChecker {
 public:
  QuorumChecker(Simulation& simulation, History& history)
      : simulation_(simulation), history_(history), controller_(simulation, history) {}

  void observe(SimNode& node);
  void observe(const Envelope& envelope);

 private:
  struct Watched {
    std::int32_t life = 0;
    Offset applied;
    Offset log_end;
    Offset most_durable;
    // The batches from `applied` on, by base offset. A snapshot may remove them in the task that
    // applies them.
    std::map<Offset, SharedSlice> tail;
  };
  struct Committed {  // up to the end of a batch
    std::uint32_t batch_crc = 0;
    std::uint32_t image_crc = 0;
  };

  void read_tail(Watched& watched, Partition& log);
  void follow(SimNode& node, Watched& watched, Offset applied);
  void commit(SimNode& node, ByteView batch);
  void note_leader(NodeId node, LeaderEpoch epoch);
  void note_epoch(const Peer& sender, std::int32_t epoch);
  void note_vote(const Peer& voter, std::int32_t epoch, NodeId candidate);

  Simulation& simulation_;
  History& history_;
  ControllerChecker controller_;
  std::map<NodeId, Watched> watched_;
  std::map<Offset, Committed> committed_;  // by end offset
  std::size_t voters_ = 0;                 // at the previous commit
  std::map<LeaderEpoch, NodeId> leaders_;
  std::map<Uuid, std::int32_t> sent_epochs_;               // by directory
  std::map<std::pair<Uuid, std::int32_t>, NodeId> votes_;  // by directory and epoch
  std::map<std::pair<LeaderEpoch, Offset>, std::uint32_t> sent_batches_;
};

}  // namespace weir::log::sim
