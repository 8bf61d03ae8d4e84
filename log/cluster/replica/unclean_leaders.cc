#include "log/cluster/replica/unclean_leaders.h"

#include "log/storage/tiering/segment_copy.h"

#include <weir/runtime/logger.h>

#include <utility>

namespace weir::log {

// The last leader returns after a crash with all that it has uploaded, so it need not wait.
void UncleanLeaders::on_metadata(const Replica& replica, const PartitionImage& next) {
  const NodeId self = context_.id();
  const PartitionImage& last = replica.state();
  if (next.leader != self) {
    if (next.leader != kNoNode) {
      waiting_.erase(replica.key());
    }
    return;
  }
  if (last.leader != self && next.isr.size() == 1 && !has_node(last.isr, self) &&
      !has_node(last.elr, self) && !has_node(last.last_known_elr, self)) {
    waiting_[replica.key()] = {std::make_shared<std::function<void()>>(
        [this, queue = context_.replication, key = replica.key()] {
          queue.post([this, key] { retry_(key); });
        })};
  }
}

bool UncleanLeaders::admit(const Replica& replica) {
  const auto found = waiting_.find(replica.key());
  if (found == waiting_.end() || replica.state().leader != context_.id()) {
    return true;
  }
  const Result<bool> is_done = reconcile(replica, found->second);
  if (!is_done.ok()) {
    replicas_.fail_if_fatal(is_done.error());
    if (!std::exchange(found->second.is_logged, true)) {
      WEIR_WARN(
          "after an unclean election, the partition is offline until its manifest can be read "
          "partition={} error=\"{}\"",
          replica.name().to_string(), is_done.error().message());
    }
    return false;
  }
  if (*is_done) {
    waiting_.erase(found);
  }
  return *is_done;
}

Result<bool> UncleanLeaders::reconcile(const Replica& replica, Waiting& waiting) {
  LogDirectory& directory = context_.directory;
  const Result<std::shared_ptr<ReplicaLog>> opened =
      directory.replica_store().open(replica.name(), replica.key().topic_id);
  if (!opened.ok() || !(*opened)->settings().cleanup.is_tiered) {
    return true;  // taking the role reports the error
  }
  ReplicaLog& log = **opened;
  WEIR_TRY_ASSIGN(const std::optional<Manifest> manifest,
                  directory.tiering().try_read_manifest(
                      log, !std::exchange(waiting.has_asked, true), waiting.waiter));
  if (!manifest) {
    return false;
  }
  const Result<bool> continues = continues_manifest(log, *manifest);
  if (continues.ok() && *continues) {
    return true;
  }
  WEIR_TRY(replicas_.check_unreserved(log));
  const Offset end = manifest->tiered_end();
  WEIR_WARN(
      "the new leader lacks tiered records, so its log restarts after them partition={} "
      "log_end={} tiered_end={}",
      replica.name().to_string(), log.offsets().log_end.value(), end.value());
  WEIR_TRY(replicas_.with_store([&](ReplicaStore& store) {
    return store.restart_at(log, end, {.remote = RemoteOffsets{manifest->log_start, end}});
  }));
  return true;
}

}  // namespace weir::log
