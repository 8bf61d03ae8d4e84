#pragma once

#include "log/cluster/replica/epoch_view.h"
#include "log/cluster/replica/leader_state.h"
#include "log/cluster/replica/log_matching.h"
#include "log/format/metadata/metadata_delta.h"
#include "log/storage/compaction/deletion_guard.h"
#include "log/storage/tiering/remote_extent.h"

#include <functional>
#include <memory>
#include <optional>

namespace weir::log {

// What a follower has learned during one leader epoch.
struct FollowerState {
  // Its log is a prefix of the leader's, and stays one. Until then it acknowledges nothing.
  bool is_validated = false;
  Offset leader_log_start = Offset(0);
  Offset leader_log_end = Offset(0);
  std::optional<RemoteOffsets> leader_remote;
  // The values that it last sent to the leader.
  Offset reported_durable_end = kNoOffset;
  Offset reported_log_start = kNoOffset;
  bool is_failing = false;  // the cause is logged once
  std::uint64_t bytes_in = 0;
};

// One partition on this node: its log, and its role in the current leader epoch. It has no role
// while the node is not registered or the log cannot be opened.
//
// Threading: confined to NodeContext::replication.
class Replica {
 public:
  explicit Replica(const MetadataDelta::Changed& metadata)
      : key_{metadata.topic_id, metadata.name.partition.value()}, metadata_(metadata) {}

  const ReplicaKey& key() const { return key_; }
  const TopicPartition& name() const { return metadata_.name; }
  const PartitionImage& state() const { return metadata_.state; }
  LeaderEpoch epoch() const { return metadata_.state.leader_epoch; }

  // Requires: no role, unless the leader epoch is the same.
  void set_metadata(const MetadataDelta::Changed& metadata, MonotonicTime now);
  // Leads or follows, as the metadata says. Requires: no role. Errors: as set_leader_epoch().
  Status take_role(std::shared_ptr<ReplicaLog> log, std::shared_ptr<DeletionGuard> guard,
                   std::shared_ptr<const RemoteExtent> remote, const EpochView::Node& node,
                   const LeaderState::Settings& settings);
  // Takes `metadata` without ending the view, if it gives this leader the directly following epoch
  // with the same replicas. Writes in flight then neither fail nor change their order.
  bool extend_leadership(const MetadataDelta::Changed& metadata, MonotonicTime now);
  void end_role();

  // Each is null without that role.
  const std::shared_ptr<EpochView>& view() const { return view_; }
  LeaderState* leader() { return leader_ ? &*leader_ : nullptr; }
  FollowerState* follower() { return follower_ ? &*follower_ : nullptr; }

  // The rest requires a role.
  ReplicaLog& log() const { return *log_; }
  const std::shared_ptr<ReplicaLog>& shared_log() const { return log_; }
  // Read it after the log's offsets.
  std::optional<RemoteOffsets> remote_offsets() const { return remote_->get(); }
  // Whether the log is known to be a prefix of the log of this epoch's leader.
  bool is_validated() const { return leader_ || follower_->is_validated; }
  // On a leader: advances the high watermark. Returns the ISR change to send, if one is due.
  enum class Watermark { kAdvance, kHold };
  std::optional<IsrChange> review(const PeerTable& peers, MonotonicTime now,
                                  Watermark watermark = Watermark::kAdvance);
  // On a leader: DeletionGuard::admit() for a follower whose log is a prefix of this one.
  bool admit_follower(NodeId node, const FetchPosition& position, Duration patience);
  // On a leader: its log may lack tombstones and transaction markers below this offset.
  Offset deletion_horizon() const;
  // On a follower: replaces the view, and runs `change` while there is none.
  Status renew_view(const EpochView::Node& node, const std::function<Status()>& change);

 private:
  ReplicaKey key_;
  MetadataDelta::Changed metadata_;
  std::shared_ptr<ReplicaLog> log_;
  std::shared_ptr<EpochView> view_;  // shared with requests, which may outlive the epoch
  std::shared_ptr<DeletionGuard> guard_;
  std::shared_ptr<const RemoteExtent> remote_;
  std::shared_ptr<RefusedBatches> refused_;  // outlasts the roles
  std::optional<LeaderState> leader_;
  Offset reviewed_high_watermark_;  // in this leader epoch
  std::optional<FollowerState> follower_;
};

}  // namespace weir::log
