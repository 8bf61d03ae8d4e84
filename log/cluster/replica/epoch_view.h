#pragma once

#include "log/cluster/net/quorum_lease.h"
#include "log/cluster/replica/change_queue.h"
#include "log/cluster/replica/leader_state.h"
#include "log/cluster/replica/refused_batches.h"
#include "log/cluster/replica/replica_view.h"
#include "log/storage/partition/replica_log.h"

#include <atomic>
#include <map>
#include <memory>
#include <vector>

namespace weir::log {

// The ReplicaView of a ReplicaLog. A call that reads the log checks afterwards that the epoch has
// not ended. The owner ends the view before it truncates anything that the view could show, so a
// result that passes this check belongs to the epoch.
//
// Threading: thread-safe, except as noted.
class EpochView final : public ReplicaView {
 public:
  // Shared by the views of a node, which may outlive it.
  struct Node {
    NodeId id = kNoNode;
    const Clock& clock;
    Duration session_timeout{};
    std::shared_ptr<const PeerTable> peers;
    std::shared_ptr<ChangeQueue> changes;
    std::shared_ptr<const QuorumLease> lease;
    // Adds the tiered records to a log. Empty: there are none.
    std::function<std::shared_ptr<PartitionView>(std::shared_ptr<Partition>)> with_tiered = {};
  };
  enum class Role { kLeader, kFollower };

  // `refused` is shared by the successive views of a replica.
  EpochView(Node node, ReplicaKey key, std::shared_ptr<ReplicaLog> log, LeaderEpoch epoch,
            Role role, std::shared_ptr<RefusedBatches> refused);
  ~EpochView() override { end(); }

  // These four are for the owner, on one thread.
  void end();
  // Requires and errors: as ReplicaLog::extend_leadership().
  Status extend_leadership(LeaderEpoch epoch);
  void set_in_sync(const LeaderState& state);
  // Re-arms the report to the ChangeQueue. Returns where damage was met since the last call.
  std::optional<Offset> take_change();

  // On a leader: the follower was still in this epoch at that time, or later.
  void note_followed(NodeId follower, MonotonicTime at);
  void report_damage(Offset offset);
  // Whether an append has failed with kNoSpace since the last call.
  bool take_no_space() { return has_no_space_.exchange(false); }
  ReplicaLog& log() const { return *log_; }
  // Of the batches that were appended through this view.
  std::uint64_t bytes_in() const { return bytes_in_; }
  // On a leader: the members of the ISR, including this node, that count for min.insync.replicas.
  std::size_t reachable_isr_size() const;

  bool is_leader() const override { return role_ == Role::kLeader; }
  bool has_other_replicas() const override { return !is_leader() || has_followers_; }
  bool is_cut_off() const override;
  Leadership leadership_at(MonotonicTime time) const override;
  bool has_current_high_watermark() const override;
  std::int32_t preferred_read_replica(const std::string& rack, Offset offset) const override;

  Result<Appended> append(SharedBytes batch, AppendOptions options = {}) override;
  Result<std::optional<std::uint64_t>> start_verification(ProducerId id, ProducerEpoch epoch,
                                                          std::int32_t base_sequence) override;
  Result<FetchResult> read(Offset from, std::size_t bytes_max,
                           FetchIsolation isolation = FetchIsolation::kHighWatermark) override;
  Result<std::optional<Offset>> offset_for_time(Timestamp time) override;
  std::optional<Offset> epoch_end_offset(LeaderEpoch epoch) const override;
  PartitionOffsets offsets() const override;
  Status check_log_start() const override { return whole_->check_log_start(); }
  TierOffsets tier_offsets() const override { return whole_->tier_offsets(); }
  Offset durable_end() const override;
  void add_waiter(std::shared_ptr<Notifier> waiter) override;
  void remove_waiter(const std::shared_ptr<Notifier>& waiter) override;
  Status health() const override;

  bool has_open_transaction(ProducerId id, ProducerEpoch epoch) const override {
    return log_->has_open_transaction(id, epoch);
  }
  ProducerState producers() const override { return log_->producers(); }
  const OpenOptions& options() const override { return log_->options(); }
  PartitionSettings settings() const override { return log_->settings(); }
  std::vector<std::shared_ptr<Segment>> segments() const override { return log_->segments(); }
  PartitionTraffic& traffic() const override { return log_->traffic(); }

 private:
  struct InSync {
    NodeId id = kNoNode;
    Offset log_start;
    Offset end;
  };

  Result<Appended> append_in_epoch(SharedBytes batch, AppendOptions options);
  Error ended() const;
  Status check_leader() const;
  Status check_min_isr() const;
  // This node and the in-sync followers that have fetched recently, up to `enough`.
  std::size_t count_reachable(std::size_t enough) const WEIR_REQUIRES(isr_mutex_);
  void report_change();
  void notify_waiters();

  const Node node_;
  const ReplicaKey key_;
  const std::shared_ptr<ReplicaLog> log_;
  const std::shared_ptr<PartitionView> whole_;  // log_ with its tiered records
  std::atomic<LeaderEpoch> epoch_;
  const Role role_;
  const std::shared_ptr<RefusedBatches> refused_;
  const Offset epoch_start_;
  const MonotonicTime started_;
  const std::shared_ptr<Notifier> log_waiter_;

  // The last two are written once, before `has_ended_` is set.
  std::atomic<bool> has_ended_ = false;
  PartitionOffsets final_offsets_;
  Offset final_durable_end_;

  std::atomic<bool> is_reported_ = false;
  std::atomic<std::int64_t> damaged_offset_ = -1;
  std::atomic<std::uint64_t> bytes_in_ = 0;
  std::atomic<bool> has_followers_ = false;
  std::atomic<bool> has_no_space_ = false;

  mutable Mutex isr_mutex_;
  std::vector<InSync> in_sync_followers_ WEIR_GUARDED_BY(isr_mutex_);
  std::map<NodeId, MonotonicTime> followed_at_ WEIR_GUARDED_BY(isr_mutex_);
  std::size_t min_isr_ WEIR_GUARDED_BY(isr_mutex_) = 1;

  Mutex waiters_mutex_;  // held while they are notified, so that none is after its removal
  std::vector<std::shared_ptr<Notifier>> waiters_ WEIR_GUARDED_BY(waiters_mutex_);
};

}  // namespace weir::log
