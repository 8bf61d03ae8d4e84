#include "log/cluster/replica/fetch_service.h"

#include "log/cluster/replica/batch_source.h"
#include "log/cluster/replica/fetch_timing.h"
#include "log/cluster/replica/remote_fields.h"

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

// A new high watermark waits this long for records to travel with. Under load they always come, so
// it needs no message of its own. No commit waits for this.
constexpr Duration kNewsDelay = std::chrono::milliseconds(2);
// Smaller reads cost more than their fairness is worth.
constexpr std::size_t kShareBytesMin = 256U << 10U;

using FetchData = protocol::ReplicaFetchResponse::ReplicaFetchData;

bool is_news(const Replica& leader, const PartitionOffsets& offsets,
             const FetchPosition& position) {
  return !position.is_validated || offsets.high_watermark.value() > position.high_watermark ||
         offsets.log_start.value() > position.log_start ||
         leader.remote_offsets() != remote_fields_of(position);
}

// A follower that restarts at `start` learns of the other producers from the batches that it copies.
std::string producers_below(const ReplicaLog& log, Offset start) {
  std::vector<ProducerEntry> entries = log.producers().entries();
  std::erase_if(entries, [start](const ProducerEntry& entry) {
    return entry.last_offset == kNoOffset || entry.last_offset >= start ||
           entry.transaction_first_offset != kNoOffset;
  });
  return entries.empty() ? std::string() : encode_producer_snapshot(entries);
}

// A follower of version 0.2 ignores `must_recopy`, and truncates its log to the same effect.
FetchData recopy_verdict(FetchData data, const Replica& leader) {
  data.records = {};
  const auto is_in_log = [start = Offset(data.log_start)](const SegmentDamage& damage) {
    return damage.range.to > start;
  };
  if (std::ranges::any_of(leader.log().damage(), is_in_log)) {
    // The follower may have the only readable copy of those records, so it waits for the repair.
    data.error_code = protocol::error::kKafkaStorageError;
    return data;
  }
  data.error_code = protocol::error::kNone;
  data.diverging_end = data.log_start;
  data.deletion_horizon = leader.deletion_horizon().value();
  data.must_recopy = true;
  return data;
}

}  // namespace

FetchService::FetchService(NodeContext& context, ReplicaSet& replicas, IsrUpdater& isr)
    : context_(context), replicas_(replicas), isr_(isr) {
  context.messenger.on<protocol::ReplicaFetchRequest>(
      context.replication, [this](const Peer& from, const protocol::ReplicaFetchRequest& request) {
        on_request(from, request);
      });
  context.messenger.on<protocol::ReplicaAck>(
      context.replication,
      [this](const Peer& from, const protocol::ReplicaAck& ack) { on_ack(from, ack); });
}

bool FetchService::accept(const Peer& from, std::int64_t broker_epoch, MonotonicTime now) {
  PeerTable& peers = replicas_.peers();
  if (replicas_.broker_epoch() < 0 || broker_epoch < 0 || peers.epoch_of(from) != broker_epoch) {
    return false;
  }
  peers.note_contact(from.id, now);
  return true;
}

void FetchService::on_request(const Peer& from, const protocol::ReplicaFetchRequest& request) {
  const MonotonicTime now = context_.clock.monotonic();
  if (!accept(from, request.broker_epoch, now)) {
    refuse(from.id, request, protocol::error::kStaleBrokerEpoch);
    return;
  }
  Follower& follower = followers_[from.id];
  switch (follower.session.admit(request)) {
    case FetchSession::Admission::kAccepted:
      follower.requested = now;
      for (const FetchPosition& position : request.partitions) {
        examine(from.id, follower.session, ReplicaKey::of(position), now);
      }
      if (request.sequence > 0 && now > context_.lease->assured_until()) {
        confirm_leaderships(from.id, follower);
      }
      serve(from.id, follower);
      break;
    case FetchSession::Admission::kRepeated:
      respond(from.id, follower, Reply::kAlways);
      break;
    case FetchSession::Admission::kBroken:
      refuse(from.id, request, protocol::error::kFetchSessionIdNotFound);
      break;
    case FetchSession::Admission::kStale:
      break;
  }
}

void FetchService::refuse(NodeId node, const protocol::ReplicaFetchRequest& request,
                          std::int16_t code) {
  context_.messenger.send(
      node, protocol::ReplicaFetchResponse{.leader_broker_epoch = replicas_.broker_epoch(),
                                           .broker_epoch = request.broker_epoch,
                                           .session_id = request.session_id,
                                           .sequence = request.sequence,
                                           .error_code = code});
}

void FetchService::on_ack(const Peer& from, const protocol::ReplicaAck& ack) {
  const MonotonicTime now = context_.clock.monotonic();
  if (!accept(from, ack.broker_epoch, now)) {
    return;
  }
  for (const auto& item : ack.partitions) {
    if (Replica* const replica =
            replicas_.find_leader(ReplicaKey::of(item), LeaderEpoch(item.leader_epoch))) {
      replica->leader()->on_ack(from.id, ack.broker_epoch, Offset(item.durable_end));
      isr_.review(*replica, now);
    }
  }
}

Replica* FetchService::leader_for(NodeId node, const FetchPosition& position) {
  Replica* const replica =
      replicas_.find_leader(ReplicaKey::of(position), LeaderEpoch(position.leader_epoch));
  return replica != nullptr && has_node(replica->state().replicas, node) ? replica : nullptr;
}

bool FetchService::admit(Replica& replica, NodeId node, const FetchPosition& position) const {
  return replica.admit_follower(node, position, deletion_hold_time(context_.config));
}

// Counts the follower's position once, and queues the partition if it has something to send.
void FetchService::examine(NodeId node, FetchSession& session, const ReplicaKey& key,
                           MonotonicTime now) {
  FetchSession::Entry* const entry = session.find(key);
  Replica* const replica = entry == nullptr ? nullptr : leader_for(node, entry->position);
  if (replica == nullptr) {
    return;
  }
  const FetchPosition& position = entry->position;
  if (!entry->is_counted) {
    if (match_logs(EpochHistory::of(replica->log()), position).kind != LogMatch::Kind::kPrefix ||
        !admit(*replica, node, position)) {
      session.queue_data(*entry);  // its offsets say nothing about this log (KAFKA-13141)
      return;
    }
    entry->is_counted = true;
    replica->leader()->on_fetch(node, session.broker_epoch(),
                                {Offset(position.log_start), Offset(position.high_watermark),
                                 Offset(position.durable_end), Offset(position.log_end)});
    isr_.review(*replica, now);
  }
  const PartitionOffsets offsets = replica->log().offsets();
  if (offsets.log_end.value() > position.log_end) {
    session.queue_data(*entry);
  } else if (is_news(*replica, offsets, position)) {
    session.queue_news(*entry);
  }
}

// The open request may have been delayed, but it was written after the previous response.
void FetchService::confirm_leaderships(NodeId node, const Follower& follower) {
  for (const auto& [key, entry] : follower.session.entries()) {
    if (const Replica* const replica = leader_for(node, entry.position)) {
      replica->view()->note_followed(node, follower.responded);
    }
  }
}

void FetchService::on_change(Replica& replica, MonotonicTime now) {
  for (const NodeId node : replica.state().replicas) {
    if (const auto found = followers_.find(node); found != followers_.end()) {
      examine(node, found->second.session, replica.key(), now);
    }
  }
}

void FetchService::flush() {
  for (auto& [node, follower] : followers_) {
    serve(node, follower);
  }
}

void FetchService::serve(NodeId node, Follower& follower) {
  FetchSession& session = follower.session;
  if (session.has_open_request() && session.data_count() > 0) {
    respond(node, follower, Reply::kIfNotEmpty);
  }
  if (!session.has_open_request() || !session.has_news() || follower.has_news_timer) {
    return;
  }
  follower.has_news_timer = true;
  context_.replication.post_after(kNewsDelay, [this, node] {
    const auto found = followers_.find(node);
    if (found == followers_.end()) {
      return;
    }
    found->second.has_news_timer = false;
    if (found->second.session.has_open_request()) {
      respond(node, found->second, Reply::kIfNotEmpty);
    }
  });
}

void FetchService::respond(NodeId node, Follower& follower, Reply reply) {
  FetchSession& session = follower.session;
  const std::size_t budget = std::min(context_.config.fetch_bytes_max, kNodeMessageBytesMax / 2);
  std::vector<Data> partitions;
  std::size_t bytes = 0;
  while (partitions.empty() || bytes < budget) {
    FetchSession::Entry* const entry = session.next_data();
    if (entry == nullptr) {
      break;
    }
    const std::size_t left = budget - bytes;
    const std::size_t share = std::max(left / (session.data_count() + 1), kShareBytesMin);
    if (std::optional<Data> data =
            answer(node, entry->position, std::clamp<std::size_t>(left, 1, share))) {
      bytes += data->records.size_bytes() + data->producers.data.size();
      partitions.push_back(*std::move(data));
    }
    entry->has_news = false;
  }
  while (FetchSession::Entry* const entry = session.next_news()) {
    if (std::optional<Data> data = answer(node, entry->position, 0)) {
      partitions.push_back(*std::move(data));
    }
  }
  if (partitions.empty() && reply == Reply::kIfNotEmpty) {
    return;
  }
  protocol::ReplicaFetchResponse response = session.close_request();
  response.leader_broker_epoch = replicas_.broker_epoch();
  response.partitions = std::move(partitions);
  bytes_out_ += bytes;
  follower.responded = context_.clock.monotonic();
  context_.messenger.send(node, response);
}

// With a `bytes_max` of zero, it sends no records.
std::optional<FetchService::Data> FetchService::answer(NodeId node, FetchPosition& position,
                                                       std::size_t bytes_max) {
  Replica* const replica = leader_for(node, position);
  if (replica == nullptr) {
    return std::nullopt;
  }
  const LogMatch match = match_logs(EpochHistory::of(replica->log()), position);
  const PartitionOffsets offsets = replica->log().offsets();
  Data data{.topic_id = position.topic_id,
            .partition = position.partition,
            .leader_epoch = position.leader_epoch,
            .fetch_offset = position.log_end,
            .diverging_epoch = match.diverging.epoch.value(),
            .diverging_end = match.diverging.end.value(),
            .log_start = offsets.log_start.value(),
            .high_watermark = offsets.high_watermark.value(),
            .log_end = offsets.log_end.value()};
  const std::optional<RemoteOffsets> remote = replica->remote_offsets();
  set_remote_fields(data, remote);
  if (match.kind != LogMatch::Kind::kPrefix) {
    const bool is_behind = match.kind == LogMatch::Kind::kBehindStart;
    if (is_behind && remote && !replica->log().is_installing_repair()) {
      data.producers.data = producers_below(replica->log(), offsets.log_start);
    }
    data.error_code = is_behind ? protocol::error::kOffsetOutOfRange : protocol::error::kNone;
    return data;
  }
  const bool reads = bytes_max > 0 && position.log_end < data.log_end;
  if (!admit(*replica, node, position) ||
      (reads && !add_records(*replica, node, position, bytes_max, data))) {
    return recopy_verdict(std::move(data), *replica);
  }
  if (!reads && !is_news(*replica, offsets, position)) {
    return std::nullopt;
  }
  position.is_validated = true;
  position.high_watermark = std::max(position.high_watermark, data.high_watermark);
  position.log_start = std::max(position.log_start, data.log_start);
  set_remote_fields(position, remote);
  return data;
}

bool FetchService::add_records(Replica& replica, NodeId node, FetchPosition position,
                               std::size_t bytes_max, Data& data) {
  const Offset from(position.log_end);
  Result<CopiedBatches> read = read_for_replica(replica, from, kOffsetMax, bytes_max);
  if (!read.ok()) {
    replicas_.fail_if_fatal(read.error());
    data.error_code = protocol::error::kKafkaStorageError;
    return true;
  }
  data.records = std::move(read->records);
  const Offset horizon = replica.deletion_horizon();
  if (horizon <= from) {
    return true;
  }
  data.deletion_horizon = horizon.value();
  position.last_epoch = position.leader_epoch;  // with these records, its log is not empty
  return admit(replica, node, position);
}

void FetchService::tick(MonotonicTime now) {
  const NodeConfig& config = context_.config;
  for (auto& [node, follower] : followers_) {
    const Duration waited = now - follower.requested;
    if (!follower.session.has_open_request() && waited > config.replica_lag_max) {
      follower.session.expire();
    } else if (follower.session.has_open_request() &&
               waited > fetch_wait(config) - fetch_tick(config)) {
      respond(node, follower, Reply::kAlways);
    }
  }
}

void FetchService::on_brokers() {
  std::erase_if(followers_, [this](const auto& item) {
    return item.second.session.broker_epoch() != replicas_.peers().state(item.first).broker_epoch;
  });
}

}  // namespace weir::log
