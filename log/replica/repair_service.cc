#include "log/replica/repair_service.h"

#include "log/replica/batch_source.h"
#include "log/replica/fetch_timing.h"
#include "log/replica/log_matching.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <utility>

namespace weir::log {
namespace {

constexpr std::size_t kPieceBytes = 1U << 20U;
constexpr std::ptrdiff_t kRepairRequestsMax = 4;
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
      std::ranges::any_of(context_.directory.replica_store().damaged_ranges(replica.log()),
                          holds_offset)) {
    return;
  }
  job.inspected = now;
  const Status inspected = replicas_.with_store(
      [&](ReplicaStore& store) { return store.inspect(replica.log(), offset); });
  if (!inspected.ok()) {
    replicas_.fail_if_fatal(inspected.error());
  }
}

void RepairService::check(const Replica& replica) {
  if (!context_.directory.replica_store().damaged_ranges(replica.log()).empty()) {
    jobs_.try_emplace(replica.key());
  }
}

bool RepairService::blocks_followers(Replica& replica) const {
  if (replica.leader() == nullptr || !jobs_.contains(replica.key())) {
    return false;
  }
  const auto ranges = context_.directory.replica_store().damaged_ranges(replica.log());
  return !ranges.empty() && replica.leader()->is_needed_below(ranges.back().to);
}

void RepairService::tick(MonotonicTime now) {
  auto in_flight = std::ranges::count_if(jobs_, [now](const auto& item) {
    return item.second.request.has_value() && now < item.second.due;
  });
  for (auto item = jobs_.begin(); item != jobs_.end() && in_flight < kRepairRequestsMax;) {
    Job& job = item->second;
    if (now < job.due) {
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
  if (replica == nullptr || replica->view() == nullptr) {
    return false;
  }
  const auto ranges = context_.directory.replica_store().damaged_ranges(replica->log());
  if (ranges.empty()) {
    return false;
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
  job.request = protocol::ReplicaRepairRequest{rng_.uuid(), key.topic_id, key.partition,
                                               range.from.value(), range.to.value()};
  context_.messenger.send(sources[job.failures % sources.size()], *job.request);
  return true;
}

void RepairService::on_request(const Peer& from, const protocol::ReplicaRepairRequest& request) {
  protocol::ReplicaRepairResponse response{request.request_id, request.topic_id, request.partition};
  const Replica* const replica = replicas_.find(ReplicaKey::of(request));
  if (replica != nullptr && replica->view() != nullptr &&
      has_node(replica->state().replicas, from.id) && request.from_offset < request.to_offset) {
    Result<CopiedBatches> read = read_for_replica(*replica, Offset(request.from_offset),
                                                  Offset(request.to_offset), kPieceBytes);
    if (read.ok()) {
      response.validated_epoch = replica->is_validated() ? replica->epoch().value() : -1;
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
  const MonotonicTime now = context_.clock.monotonic();
  const protocol::ReplicaRepairRequest request = *std::exchange(job.request, std::nullopt);
  const Result<Offset> end = repair(*replica, request, response);
  if (!end.ok()) {
    replicas_.fail_if_fatal(end.error());
    WEIR_DEBUG("repair failed partition={} source={} error=\"{}\"", replica->name().to_string(),
               from.id, end.error().message());
    ++job.failures;
    job.due = now + fetch_wait(context_.config);
    return;
  }
  ++repaired_count_;
  WEIR_DEBUG("repaired damaged records partition={} from_offset={} to_offset={} source={}",
             replica->name().to_string(), request.from_offset, end->value(), from.id);
  request_piece(found->first, job, now);
}

Result<Offset> RepairService::repair(Replica& replica,
                                     const protocol::ReplicaRepairRequest& request,
                                     const protocol::ReplicaRepairResponse& response) {
  // Two prefixes of one leader's log are equal. Otherwise the epochs must prove it.
  const bool shares_leader =
      replica.is_validated() && response.validated_epoch == replica.epoch().value();
  const Offset proven =
      shares_leader
          ? Offset(response.end_offset)
          : end_if_contained(EpochHistory::of(replica.log()), response.records).value_or(kNoOffset);
  const ReplicaStore::Range range{Offset(request.from_offset),
                                  std::min(proven, Offset(request.to_offset))};
  if (range.to <= range.from) {
    return Error(Errc::kNotFound, "the source does not have these records");
  }
  WEIR_TRY(replicas_.with_store([&](ReplicaStore& store) {
    return store.repair(replica.log(), range, response.records.slices);
  }));
  return range.to;
}

}  // namespace weir::log
