#include "log/cluster/replica/repair_service.h"

#include "log/cluster/replica/batch_source.h"
#include "log/cluster/replica/fetch_timing.h"
#include "log/cluster/replica/log_matching.h"
#include "log/cluster/replica/remote_fields.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::log {
namespace {

constexpr std::size_t kPieceBytes = 1U << 20U;
constexpr std::size_t kPiecesPerRewrite = 32;
constexpr std::ptrdiff_t kRepairRequestsMax = 4;
constexpr auto kMarkerCheckBackoff = std::chrono::seconds(30);  // the check reads the whole log
constexpr std::uint64_t kRepairSalt = 0x726570616972;

// The end of the batches, if `history` has all of them under the same epochs. The two logs are then
// equal up to there, including what compaction has removed in between.
std::optional<Offset> end_if_contained(const EpochHistory& history,
                                       const protocol::Records& records) {
  std::optional<Offset> end;
  for (const SharedSlice& slice : records.slices) {
    for (ByteView rest = slice.bytes; !rest.empty();) {
      if (rest.size() < kBatchHeaderBytes) {
        return std::nullopt;
      }
      const Result<BatchHeader> header = read_batch_header(rest, rest.size());
      if (!header.ok() || !history.contains(*header)) {
        return std::nullopt;
      }
      end = header->next_offset();
      rest.remove_prefix(header->size_bytes());
    }
  }
  return end;
}

}  // namespace

RepairService::RepairService(NodeContext& context, ReplicaSet& replicas)
    : context_(context), replicas_(replicas), rng_(context.seed ^ kRepairSalt) {
  context.messenger.on<protocol::ReplicaRepairRequest>(
      context.replication, [this](const Peer& from, const protocol::ReplicaRepairRequest& request) {
        on_request(from, request);
      });
  context.messenger.on<protocol::ReplicaRepairResponse>(
      context.replication,
      [this](const Peer& from, const protocol::ReplicaRepairResponse& response) {
        on_response(from, response);
      });
}

void RepairService::inspect(Replica& replica, Offset offset) {
  const MonotonicTime now = context_.clock.monotonic();
  const auto holds_offset = [offset](const ReplicaStore::Range& range) {
    return range.from <= offset && offset < range.to;
  };
  Job& job = jobs_[replica.key()];
  if (now - job.inspected < context_.config.session_timeout ||
      std::ranges::any_of(job.ranges, holds_offset)) {
    return;
  }
  job.inspected = now;
  job.suspect = offset;
  enqueue(replica.key(), job);
}

void RepairService::check(const Replica& replica) {
  if (ReplicaStore::may_be_damaged(replica.log())) {
    enqueue(replica.key(), jobs_[replica.key()]);
  }
}

bool RepairService::blocks_followers(Replica& replica) const {
  const auto found = jobs_.find(replica.key());
  return replica.leader() != nullptr && found != jobs_.end() && !found->second.ranges.empty() &&
         ReplicaStore::may_be_damaged(replica.log()) &&
         replica.leader()->is_needed_below(found->second.ranges.back().to);
}

void RepairService::tick(MonotonicTime now) {
  auto in_flight = std::ranges::count_if(jobs_, [now](const auto& item) {
    const Job& job = item.second;
    return job.request ? now < job.due : !job.pieces.empty();
  });
  for (auto item = jobs_.begin(); item != jobs_.end() && in_flight < kRepairRequestsMax;) {
    Job& job = item->second;
    if (now < job.due || job.is_queued) {
      ++item;
    } else if (request_piece(item->first, job, now)) {
      in_flight += job.request ? 1 : 0;
      ++item;
    } else {
      // It stays for a while to limit the rate of inspections.
      const bool is_done = now - job.inspected >= context_.config.session_timeout;
      item = is_done ? jobs_.erase(item) : std::next(item);
    }
  }
}

// Returns false if nothing is damaged.
bool RepairService::request_piece(const ReplicaKey& key, Job& job, MonotonicTime now) {
  job.failures += std::exchange(job.request, std::nullopt) ? 1U : 0U;
  const Replica* const replica = replicas_.find(key);
  if (replica == nullptr || replica->view() == nullptr ||
      !ReplicaStore::may_be_damaged(replica->log())) {
    job.ranges.clear();
  }
  const std::vector<ReplicaStore::Range>& ranges = job.ranges;
  if (replica == nullptr || ranges.empty()) {
    job.pieces.clear();
    return false;
  }
  if (!job.pieces.empty()) {
    enqueue(key, job);  // the source has stopped answering
    return true;
  }
  NodeIds sources = replica->state().replicas;
  std::erase_if(sources, [this](NodeId node) {
    return node == context_.id() || !replicas_.peers().state(node).is_active;
  });
  if (job.failures >= sources.size() && !std::exchange(job.is_logged, true)) {
    WEIR_WARN(
        "no reachable replica has the damaged records yet; start the nodes of the other replicas "
        "partition={} from_offset={} to_offset={}",
        replica->name().to_string(), ranges.front().from.value(), ranges.front().to.value());
  }
  job.due = now + context_.config.session_timeout;
  if (sources.empty()) {
    return true;
  }
  // Each source is asked for one range before the next range has its turn.
  const ReplicaStore::Range range = ranges[job.failures / sources.size() % ranges.size()];
  send_request(key, job, sources[job.failures % sources.size()], range);
  return true;
}

void RepairService::send_request(const ReplicaKey& key, Job& job, NodeId source,
                                 ReplicaStore::Range range) {
  job.due = context_.clock.monotonic() + context_.config.session_timeout;
  job.request = protocol::ReplicaRepairRequest{rng_.uuid(), key.topic_id, key.partition,
                                               range.from.value(), range.to.value()};
  context_.messenger.send(source, *job.request);
}

void RepairService::on_request(const Peer& from, const protocol::ReplicaRepairRequest& request) {
  protocol::ReplicaRepairResponse response{request.request_id, request.topic_id, request.partition};
  const Replica* const replica = replicas_.find(ReplicaKey::of(request));
  if (replica != nullptr && replica->view() != nullptr &&
      has_node(replica->state().replicas, from.id) && request.from_offset < request.to_offset) {
    response.validated_epoch = replica->is_validated() ? replica->epoch().value() : -1;
    response.log_start = replica->log().offsets().log_start.value();
    set_remote_fields(response, replica->remote_offsets());
    // The cleaner may run meanwhile. These two values are safe in this order.
    const ReplicaStore& store = context_.directory.replica_store();
    response.clean_end = store.compaction_state(replica->log()).clean_end.value();
    Result<CopiedBatches> read = read_for_replica(*replica, Offset(request.from_offset),
                                                  Offset(request.to_offset), kPieceBytes);
    response.deletion_horizon = store.compaction_state(replica->log()).horizon.value();
    if (read.ok()) {
      response.end_offset = read->end.value();
      response.records = std::move(read->records);
    } else {
      replicas_.fail_if_fatal(read.error());
    }
  }
  context_.messenger.send(from.id, response);
}

void RepairService::on_response(const Peer& from, const protocol::ReplicaRepairResponse& response) {
  const auto found = jobs_.find(ReplicaKey::of(response));
  Replica* const replica = replicas_.find(ReplicaKey::of(response));
  if (found == jobs_.end() || !found->second.request ||
      found->second.request->request_id != response.request_id || replica == nullptr ||
      replica->view() == nullptr) {
    return;
  }
  Job& job = found->second;
  Piece piece{*std::exchange(job.request, std::nullopt), response};
  const ReplicaStore::Range rest{proven_end(*replica, piece), Offset(piece.request.to_offset)};
  if (rest.from <= Offset(piece.request.from_offset)) {
    WEIR_DEBUG("the source does not have the damaged records partition={} source={}",
               replica->name().to_string(), from.id);
    ++job.failures;
    job.due = context_.clock.monotonic() + fetch_wait(context_.config);
    // This replica can have become the leader before it learned of a deletion.
    if (response.log_start > piece.request.from_offset && replica->is_validated() &&
        response.validated_epoch == replica->epoch().value()) {
      job.deleted_below = Offset(response.log_start);
      context_.directory.replica_store().follow_remote(replica->log(), remote_fields_of(response),
                                                       job.deleted_below);
      enqueue(found->first, job);
    }
  } else if (!fits(*replica, piece)) {
    if (!std::exchange(job.is_mismatch_logged, true)) {
      WEIR_WARN(
          "a repair waits, because it could bring back deleted records; if this lasts, back up the "
          "source's directory, and reassign the partition away from this node and back "
          "partition={} source={} from_offset={}",
          replica->name().to_string(), from.id, piece.request.from_offset);
    }
    ++job.failures;
  } else {
    job.pieces.push_back(std::move(piece));
    if (rest.from < rest.to && job.pieces.size() < kPiecesPerRewrite) {
      send_request(found->first, job, from.id, rest);
      return;
    }
    job.due = kLongAgo;
  }
  if (!job.pieces.empty()) {
    enqueue(found->first, job);
  }
}

Offset RepairService::proven_end(const Replica& replica, const Piece& piece) {
  const protocol::ReplicaRepairResponse& response = piece.response;
  // Two prefixes of one leader's log are equal. Otherwise the epochs must prove it.
  const bool shares_leader =
      replica.is_validated() && response.validated_epoch == replica.epoch().value();
  const Offset proven =
      shares_leader
          ? Offset(response.end_offset)
          : end_if_contained(EpochHistory::of(replica.log()), response.records).value_or(kNoOffset);
  return std::min(proven, Offset(piece.request.to_offset));
}

bool RepairService::fits(const Replica& replica, const Piece& piece) const {
  return can_splice(context_.directory.replica_store().compaction_state(replica.log()),
                    piece.source(), Offset(piece.request.from_offset), proven_end(replica, piece));
}

// The log may have been truncated since the pieces arrived, so they are proven again.
void RepairService::take_pieces(const Replica& replica, Job& job, DiskWork& work) const {
  work.source = job.pieces.front().source();
  const Offset start(job.pieces.front().request.from_offset);
  Offset end = start;
  for (const Piece& piece : std::exchange(job.pieces, {})) {
    const Offset proven = proven_end(replica, piece);
    if (Offset(piece.request.from_offset) != end || proven <= end || !fits(replica, piece)) {
      break;
    }
    work.source = {std::max(work.source.horizon, piece.source().horizon),
                   std::min(work.source.clean_end, piece.source().clean_end)};
    end = proven;
    const std::vector<SharedSlice>& slices = piece.response.records.slices;
    work.batches.insert(work.batches.end(), slices.begin(), slices.end());
  }
  if (start < end) {
    work.repairs = {start, end};
  }
}

void RepairService::enqueue(const ReplicaKey& key, Job& job) {
  if (std::exchange(job.is_queued, true)) {
    return;
  }
  queued_.push_back(key);
  if (queued_.size() == 1) {
    start_disk_work();
  }
}

void RepairService::start_disk_work() {
  const auto work = std::make_shared<DiskWork>();
  work->key = queued_.front();
  Job& job = jobs_[work->key];
  work->suspect = std::exchange(job.suspect, std::nullopt);
  work->deleted_below = std::exchange(job.deleted_below, Offset(0));
  const Replica* const replica = replicas_.find(work->key);
  if (replica == nullptr || replica->view() == nullptr) {
    job.pieces.clear();
    context_.replication.post([this, work] { on_disk_work(*work); });
    return;
  }
  work->log = replica->shared_log();
  if (!job.request && !job.pieces.empty()) {
    take_pieces(*replica, job, *work);
  }
  replicas_.set_reserved(work->key);
  context_.maintenance.post([this, work] {
    work->run(context_.directory.replica_store());
    context_.replication.post([this, work] { on_disk_work(*work); });
  });
}

void RepairService::DiskWork::run(ReplicaStore& store) {
  if (repairs) {
    status = store.repair(*log, *repairs, std::exchange(batches, {}), source);
  }
  if (status.ok()) {
    status = store.advance_local_start(*log, deleted_below);
  }
  if (suspect && status.ok()) {
    status = store.inspect(*log, *suspect);
  }
  ranges = store.damaged_ranges(*log);
  if (status.ok() && ranges.empty()) {
    status = store.finish_repairs(*log);
  }
}

void RepairService::on_disk_work(DiskWork& work) {
  replicas_.set_reserved(std::nullopt);
  const MonotonicTime now = context_.clock.monotonic();
  Job& job = jobs_[work.key];
  job.ranges = std::move(work.ranges);
  if (!work.status.ok()) {
    replicas_.fail_if_fatal(work.status.error());
    WEIR_DEBUG("repair failed partition={} error=\"{}\"", work.log->options().name.to_string(),
               work.status.error().message());
    ++job.failures;
    job.due = now + fetch_wait(context_.config);
    if (work.status.error().code() == Errc::kInvalidTxnState) {
      job.due = now + kMarkerCheckBackoff;
      if (!std::exchange(job.is_mismatch_logged, true)) {
        WEIR_WARN(
            "a repair waits, because it would leave a transaction open; if this lasts, reassign "
            "the partition away from this node and back partition={} error=\"{}\"",
            work.log->options().name.to_string(), work.status.error().message());
      }
    }
  } else if (work.repairs) {
    ++repaired_count_;
  }
  queued_.pop_front();
  job.is_queued = job.suspect || (!job.request && !job.pieces.empty());
  if (job.is_queued) {
    queued_.push_back(work.key);
  } else if (work.repairs && work.status.ok()) {
    request_piece(work.key, job, now);
  }
  if (!queued_.empty()) {
    start_disk_work();
  }
}

}  // namespace weir::log
