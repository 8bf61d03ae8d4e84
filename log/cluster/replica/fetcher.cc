#include "log/cluster/replica/fetcher.h"

#include "log/cluster/replica/fetch_timing.h"
#include "log/cluster/replica/remote_fields.h"

#include <weir/runtime/assert.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log {

Fetcher::Fetcher(NodeContext& context, ReplicaSet& replicas)
    : context_(context), replicas_(replicas) {
  context.messenger.on<protocol::ReplicaFetchResponse>(
      context.replication,
      [this](const Peer& from, const protocol::ReplicaFetchResponse& response) {
        on_response(from, response);
      });
}

Fetcher::Leader& Fetcher::leader_of(const Replica& replica) {
  const NodeId node = replica.state().leader;
  auto found = leaders_.find(node);
  if (found == leaders_.end()) {
    const NodeConfig& config = context_.config;
    const FetchClient::Timing timing{.repeat = fetch_wait(config) + fetch_tick(config),
                                     .backoff = fetch_tick(config) / 2};
    found = leaders_
                .emplace(node, Leader{.client = FetchClient(timing),
                                      .broker_epoch = replicas_.peers().state(node).broker_epoch})
                .first;
  }
  return found->second;
}

void Fetcher::add(Replica& replica) {
  if (replica.state().leader != kNoNode) {
    leader_of(replica).client.add(replica.key());
  }
}

void Fetcher::remove(Replica& replica) {
  if (replica.state().leader != kNoNode) {
    leader_of(replica).client.remove(replica.key());
  }
  late_starts_.erase(replica.key());
  deferred_cuts_.erase(replica.key());
}

void Fetcher::on_change(Replica& replica) {
  FollowerState& state = *replica.follower();
  if (!state.is_validated) {
    return;
  }
  const Offset durable_end = replica.log().durable_end();
  const bool has_synced = durable_end > state.reported_durable_end;
  if (!has_synced && replica.log().offsets().log_start <= state.reported_log_start) {
    return;
  }
  Leader& leader = leader_of(replica);
  leader.client.mark_changed(replica.key());  // in case the acknowledgement is lost
  if (has_synced) {
    state.reported_durable_end = durable_end;
    leader.unsent.partitions.push_back({replica.key().topic_id, replica.key().partition,
                                        replica.epoch().value(), durable_end.value()});
  }
}

void Fetcher::on_brokers() {
  for (auto& [node, leader] : leaders_) {
    const std::int64_t broker_epoch = replicas_.peers().state(node).broker_epoch;
    if (std::exchange(leader.broker_epoch, broker_epoch) != broker_epoch) {
      leader.client.restart();
    }
  }
}

void Fetcher::flush() {
  for (auto& [node, leader] : leaders_) {
    send(node, leader);
  }
}

void Fetcher::send(NodeId node, Leader& leader) {
  const auto locate = [this](const ReplicaKey& key) { return position_of(key); };
  if (const protocol::ReplicaFetchRequest* const request =
          leader.client.poll(replicas_.broker_epoch(), locate, context_.clock.monotonic())) {
    context_.messenger.send(node, *request);
  }
  if (!leader.unsent.partitions.empty()) {
    leader.unsent.broker_epoch = replicas_.broker_epoch();
    context_.messenger.send(node, leader.unsent);
    leader.unsent.partitions.clear();
  }
}

FetchPosition Fetcher::position_of(const ReplicaKey& key) {
  Replica& replica = *replicas_.find(key);
  FollowerState& state = *replica.follower();
  const PartitionOffsets offsets = replica.log().offsets();
  state.reported_durable_end = replica.log().durable_end();
  state.reported_log_start = std::max(offsets.log_start, state.leader_log_start);
  FetchPosition position{
      .topic_id = key.topic_id,
      .partition = key.partition,
      .leader_epoch = replica.epoch().value(),
      .is_validated = state.is_validated,
      .last_epoch = EpochHistory::of(replica.log()).epoch_of_last_batch().value(),
      .log_start = state.reported_log_start.value(),
      .high_watermark = offsets.high_watermark.value(),
      .durable_end = state.reported_durable_end.value(),
      .log_end = offsets.log_end.value()};
  set_remote_fields(position, state.leader_remote);
  return position;
}

void Fetcher::on_response(const Peer& from, const protocol::ReplicaFetchResponse& response) {
  const auto found = leaders_.find(from.id);
  if (found == leaders_.end()) {
    return;
  }
  Leader& leader = found->second;
  const bool is_registered =
      leader.broker_epoch >= 0 && replicas_.peers().epoch_of(from) == response.leader_broker_epoch;
  if (!is_registered && response.error_code == protocol::error::kNone) {
    return;
  }
  if (leader.client.accept(response)) {
    bool has_cut = false;  // each one syncs files, so a task does only one
    for (const Data& data : response.partitions) {
      Replica* const replica = replicas_.find(ReplicaKey::of(data));
      // The role may have changed since the request (KAFKA-13207).
      if (replica == nullptr || replica->follower() == nullptr ||
          replica->state().leader != from.id || replica->epoch().value() != data.leader_epoch) {
        continue;
      }
      const bool cuts =
          data.diverging_end >= 0 || data.error_code == protocol::error::kOffsetOutOfRange;
      if (cuts && std::exchange(has_cut, true)) {
        defer_cut(*replica, data);
      } else if (const Status applied = apply(*replica, data); !applied.ok()) {
        back_off(*replica, applied.error());
      }
    }
  }
  send(from.id, leader);
}

void Fetcher::defer_cut(Replica& replica, const Data& data) {
  if (data.diverging_end >= 0) {
    replica.follower()->is_validated = false;
  }
  leader_of(replica).client.pause(replica.key(), MonotonicTime::max());
  deferred_cuts_.insert_or_assign(replica.key(), data);
  if (!std::exchange(is_cut_posted_, true)) {
    context_.replication.post([this] { apply_next_cut(); });
  }
}

void Fetcher::apply_next_cut() {
  if (!deferred_cuts_.empty()) {
    const auto cut = deferred_cuts_.extract(deferred_cuts_.begin());
    Replica& replica = *replicas_.find(cut.key());
    Leader& leader = leader_of(replica);
    leader.client.resume(cut.key());
    if (const Status applied = apply(replica, cut.mapped()); !applied.ok()) {
      back_off(replica, applied.error());
    }
    send(replica.state().leader, leader);
  }
  is_cut_posted_ = !deferred_cuts_.empty();
  if (is_cut_posted_) {
    context_.replication.post([this] { apply_next_cut(); });
  }
}

Status Fetcher::apply(Replica& replica, const Data& data) {
  FollowerState& state = *replica.follower();
  ReplicaLog& log = replica.log();
  FetchClient& client = leader_of(replica).client;
  if (data.fetch_offset != log.offsets().log_end.value()) {
    client.mark_changed(replica.key());
    return {};
  }
  state.leader_log_end = Offset(data.log_end);
  state.leader_remote = remote_fields_of(data);
  if (state.leader_remote || replica.remote_offsets()) {
    context_.directory.replica_store().follow_remote(log, state.leader_remote,
                                                     Offset(data.log_start));
  }
  // The high watermark of these two responses is not that of this log (KAFKA-14704).
  if (data.diverging_end >= 0) {
    state.is_validated = false;
    client.mark_changed(replica.key());
    if (data.must_recopy) {
      return recopy(replica, data);
    }
    return replicas_.truncate_to(
        replica, truncation_point(EpochHistory::of(log),
                                  {LeaderEpoch(data.diverging_epoch), Offset(data.diverging_end)}));
  }
  if (data.error_code == protocol::error::kOffsetOutOfRange &&
      data.log_start >= data.fetch_offset) {
    client.mark_changed(replica.key());
    return replicas_.restart_at(replica, Offset(data.log_start),
                                {state.leader_remote, data.producers.data});
  }
  if (data.error_code != protocol::error::kNone &&
      data.error_code != protocol::error::kKafkaStorageError) {
    return Error(Errc::kUnsupported, fmt::format("the leader sent error code {}", data.error_code));
  }
  state.is_validated = true;
  if (data.records.size_bytes() > 0) {
    client.mark_changed(replica.key());
    WEIR_TRY(append(replica, data));
  } else {
    on_change(replica);  // it may have synced while it was not validated
  }
  log.advance_high_watermark(Offset(data.high_watermark));
  state.leader_log_start = std::max(state.leader_log_start, Offset(data.log_start));
  if (state.leader_log_start > log.offsets().log_start) {
    late_starts_.insert(replica.key());
  }
  if (data.error_code != protocol::error::kNone) {
    return Error(Errc::kUnavailable, "the leader cannot read its copy; see the leader's log");
  }
  state.is_failing = false;
  return {};
}

Status Fetcher::recopy(Replica& replica, const Data& data) {
  const PartitionOffsets offsets = replica.log().offsets();
  if (offsets.log_start == offsets.log_end) {
    // The leader is replacing segments.
    leader_of(replica).client.pause(replica.key(),
                                    context_.clock.monotonic() + fetch_tick(context_.config));
    return {};
  }
  WEIR_TRY(replicas_.restart_at(replica, Offset(data.log_start)));
  ++recopy_count_;
  WEIR_WARN(
      "copying the partition again, because the leader has removed tombstones or transaction "
      "markers that this replica lacks partition={} leader={} log_end={} deletion_horizon={}",
      replica.name().to_string(), replica.state().leader, offsets.log_end.value(),
      data.deletion_horizon);
  return {};
}

Status Fetcher::append(Replica& replica, const Data& data) {
  WEIR_ASSERT(replica.is_validated());
  if (replica.log().is_installing_repair()) {
    return Error(Errc::kUnavailable, "the log is being repaired");
  }
  // An epoch in which this node led without records would hide the epochs of the new ones. It is
  // dropped only now, so that an election costs an idle partition no I/O.
  const EpochHistory history = EpochHistory::of(replica.log());
  if (history.epoch_of_last_batch() != history.last_epoch) {
    WEIR_TRY(replicas_.truncate_to(replica, history.log_end));
  }
  if (data.deletion_horizon > data.fetch_offset) {
    WEIR_TRY(context_.directory.replica_store().inherit_horizon(replica.log(),
                                                                Offset(data.deletion_horizon)));
  }
  for (const SharedSlice& batches : data.records.slices) {
    WEIR_TRY(replica.log().append_replicated(batches));
    replica.follower()->bytes_in += batches.bytes.size();
    bytes_in_ += batches.bytes.size();
  }
  return {};
}

void Fetcher::back_off(Replica& replica, const Error& cause) {
  replicas_.fail_if_fatal(cause);
  if (cause.code() == Errc::kNoSpace) {
    context_.directory.note_no_space();
  }
  if (!replicas_.check_unreserved(replica.log()).ok()) {
    leader_of(replica).client.pause(replica.key(),
                                    context_.clock.monotonic() + fetch_tick(context_.config));
    return;
  }
  // A closed log belongs to a topic that is being deleted.
  if (!std::exchange(replica.follower()->is_failing, true) && cause.code() != Errc::kClosed) {
    WEIR_WARN("replication is interrupted and will be retried partition={} leader={} error=\"{}\"",
              replica.name().to_string(), replica.state().leader, cause.message());
  }
  leader_of(replica).client.pause(replica.key(),
                                  context_.clock.monotonic() + fetch_wait(context_.config));
}

void Fetcher::advance_log_starts() {
  if (is_saving_starts_) {
    return;  // that task would remove the segments below a start that it has not saved
  }
  std::vector<ReplicaKey> keys;
  std::vector<std::shared_ptr<ReplicaLog>> logs;
  for (const ReplicaKey& key : late_starts_) {
    Replica& replica = *replicas_.find(key);
    const Offset start = replica.follower()->leader_log_start;
    if (start <= replica.log().offsets().high_watermark &&
        replicas_.check_unreserved(replica.log()).ok() &&
        replica.log().advance_log_start(start).ok()) {
      keys.push_back(key);
      logs.push_back(replica.shared_log());
    }
  }
  if (keys.empty()) {
    return;
  }
  for (const ReplicaKey& key : keys) {
    late_starts_.erase(key);
  }
  is_saving_starts_ = true;
  context_.maintenance.post([this, keys, logs] {
    const Status saved = context_.directory.replica_store().save_log_starts(logs);
    context_.replication.post([this, keys, saved] { on_starts_saved(keys, saved); });
  });
}

void Fetcher::on_starts_saved(const std::vector<ReplicaKey>& keys, const Status& saved) {
  is_saving_starts_ = false;
  if (saved.ok()) {
    return;
  }
  replicas_.fail_if_fatal(saved.error());
  for (const ReplicaKey& key : keys) {
    Replica* const replica = replicas_.find(key);
    if (replica != nullptr && replica->follower() != nullptr) {
      late_starts_.insert(key);
    }
  }
}

}  // namespace weir::log
