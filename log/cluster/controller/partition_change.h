#pragma once

#include "log/cluster/controller/controller_state.h"

namespace weir::log::control {

// One change to a partition, as Kafka's PartitionChangeBuilder makes it. The caller states what it
// wants; commit() derives the leader and the ELR, and completes a reassignment that is ready.
//
// The ELR (KIP-966) holds the replicas that left the ISR when it fell below min ISR, or later. The
// high watermark has not moved since, so they have every committed record.
class PartitionChange {
 public:
  // Requires: the partition exists.
  PartitionChange(ControllerState& state, const TopicImage& topic, PartitionId index);

  PartitionChange& set_isr(NodeIds isr);
  // These nodes are about to be fenced or to stop. They leave the ISR and are not elected.
  PartitionChange& evict(const NodeIds& nodes);
  // These nodes may lack committed records.
  PartitionChange& remove_from_elr(const NodeIds& nodes);
  PartitionChange& remove_last_known_leader(NodeId node);
  // Requires: `replicas` are registered or already assigned.
  PartitionChange& assign(NodeIds replicas, NodeIds adding, NodeIds removing);
  PartitionChange& elect(ElectionType type);
  // Raises the partition epoch even if nothing else changes.
  PartitionChange& raise_epoch();

  // Writes nothing if nothing changes.
  void commit();

 private:
  bool write_step();
  // Of the record just written. They hold whatever the caller has asked for.
  void check_invariants() const;
  void complete_reassignment();
  void choose_leader();
  NodeId best_of(const NodeIds& candidates) const;
  PartitionChangeMetadataRecord record() const;
  std::vector<Uuid> directories() const;

  ControllerState& state_;
  const TopicImage& topic_;
  const PartitionId index_;
  const PartitionImage before_;
  PartitionImage next_;
  NodeIds evicted_;
  std::optional<ElectionType> election_;
  bool raises_epoch_ = false;
  bool is_unclean_ = false;
};

}  // namespace weir::log::control
