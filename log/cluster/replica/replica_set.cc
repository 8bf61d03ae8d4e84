#include "log/cluster/replica/replica_set.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {

ReplicaSet::ReplicaSet(NodeContext& context, ChangeQueue::Handler on_changes)
    : context_(context),
      node_{.id = context.id(),
            .clock = context.clock,
            .session_timeout = context.config.session_timeout,
            .peers = peers_,
            .changes = std::make_shared<ChangeQueue>(context.replication, std::move(on_changes)),
            .lease = context.lease,
            .with_tiered = std::bind_front(&TieringService::view, &context.directory.tiering())} {}

void ReplicaSet::set_brokers(const std::map<NodeId, BrokerImage>& brokers) {
  peers_->set_brokers(brokers);
  broker_epoch_ = peers_->epoch_of(context_.messenger.self());
  context_.directory.tiering().set_formation(
      broker_epoch_ >= 0 ? std::optional(context_.messenger.formation()) : std::nullopt);
}

Replica* ReplicaSet::find(const ReplicaKey& key) {
  const auto found = replicas_.find(key);
  return found == replicas_.end() ? nullptr : &found->second;
}

Replica* ReplicaSet::find_leader(const ReplicaKey& key, LeaderEpoch epoch) {
  Replica* const replica = find(key);
  const bool leads =
      replica != nullptr && replica->leader() != nullptr && replica->epoch() == epoch;
  return leads ? replica : nullptr;
}

Status ReplicaSet::take_role(Replica& replica) {
  WEIR_ASSERT(broker_epoch_ >= 0);
  ReplicaStore& store = context_.directory.replica_store();
  WEIR_TRY_ASSIGN(const std::shared_ptr<ReplicaLog> log,
                  store.open(replica.name(), replica.key().topic_id));
  const NodeConfig& config = context_.config;
  WEIR_TRY(replica.take_role(log, store.deletion_guard(*log), store.remote_extent(*log), node_,
                             {.self = context_.id(),
                              .lag_max = config.replica_lag_max,
                              .session_timeout = config.session_timeout,
                              .retry_backoff = config.heartbeat_interval}));
  publish(replica);
  return {};
}

void ReplicaSet::end_role(Replica& replica) {
  if (replica.view() == nullptr) {
    return;
  }
  {
    const MutexLock lock(views_mutex_);
    views_.erase(replica.name());
  }
  replica.end_role();
}

void ReplicaSet::publish(const Replica& replica) {
  const MutexLock lock(views_mutex_);
  views_[replica.name()] = replica.view();
}

Status ReplicaSet::truncate_to(Replica& replica, Offset end) {
  WEIR_ASSERT(replica.follower() != nullptr);
  WEIR_TRY(check_unreserved(replica.log()));
  const auto truncate = [&](ReplicaStore& store) { return store.truncate_to(replica.log(), end); };
  const PartitionOffsets offsets = replica.log().offsets();
  // After a restart, the high watermark can be below what was compacted.
  const Offset clean_end =
      context_.directory.replica_store().compaction_state(replica.log()).clean_end;
  if (end < offsets.high_watermark || end < std::min(clean_end, offsets.log_end)) {
    WEIR_WARN(
        "removing committed records that the leader lacks, after an unclean leader election or "
        "because it was restored from an older copy partition={} leader={} "
        "leader_epoch={} from_offset={} high_watermark={}",
        replica.name().to_string(), replica.state().leader, replica.epoch().value(), end.value(),
        offsets.high_watermark.value());
    // The lost records may have replaced earlier ones, which the leader still has.
    return replica.log().settings().cleanup.compacts
               ? restart_at(replica, std::min(end, offsets.log_start))
               : renew_view(replica, truncate);
  }
  if (end < offsets.log_end) {
    WEIR_INFO("truncating to the leader's log partition={} leader_epoch={} offset={} log_end={}",
              replica.name().to_string(), replica.epoch().value(), end.value(),
              offsets.log_end.value());
  }
  return with_store(truncate);
}

Status ReplicaSet::restart_at(Replica& replica, Offset start,
                              const ReplicaStore::History& history) {
  WEIR_TRY(check_unreserved(replica.log()));
  WEIR_INFO("restarting with an empty log partition={} offset={} log_end={}",
            replica.name().to_string(), start.value(), replica.log().offsets().log_end.value());
  return renew_view(replica, [&](ReplicaStore& store) {
    return store.restart_at(replica.log(), start, history);
  });
}

// A reader may be inside the records that `change` removes, so its view must end first.
Status ReplicaSet::renew_view(Replica& replica,
                              const std::function<Status(ReplicaStore&)>& change) {
  Status changed = replica.renew_view(node_, [&] { return with_store(change); });
  publish(replica);
  return changed;
}

void ReplicaSet::set_reserved(std::optional<ReplicaKey> key) {
  const MutexLock no_call(store_mutex_);
  const MutexLock lock(views_mutex_);
  reserved_ = key;
}

Status ReplicaSet::check_unreserved(const Partition& log) const {
  const Partition::OpenOptions& options = log.options();
  const MutexLock lock(views_mutex_);
  if (reserved_ != ReplicaKey{options.topic_id, options.name.partition.value()}) {
    return {};
  }
  return Error(Errc::kUnavailable, fmt::format("node {} is checking or repairing {}; retry",
                                               context_.id(), options.name.to_string()));
}

Status ReplicaSet::with_store(const std::function<Status(ReplicaStore&)>& call) {
  const MutexLock lock(store_mutex_);
  return call(context_.directory.replica_store());
}

void ReplicaSet::fail_if_fatal(const Error& error) const {
  if (error.code() == Errc::kIo) {
    context_.fail(error);
  }
}

std::shared_ptr<EpochView> ReplicaSet::view(const TopicPartition& name) const {
  const MutexLock lock(views_mutex_);
  const auto found = views_.find(name);
  return found == views_.end() ? nullptr : found->second;
}

}  // namespace weir::log
