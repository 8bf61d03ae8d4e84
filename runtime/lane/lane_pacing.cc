#include "runtime/lane/lane_shard.h"

#include <weir/runtime/session_engine.h>

#include <algorithm>
#include <chrono>
#include <utility>

// When a ready lane's handler is called, and with how many records.

namespace weir::internal {
namespace {

// Gives a handover time to proceed before the session that it waited for starts another long call.
constexpr Duration kRestAfterInterruption = std::chrono::milliseconds(500);
// RateLimits ends this pause.
constexpr Duration kTenantPause = std::chrono::hours(24 * 365);
// Most failures are not caused by a record, so a batch is retried before it is split.
constexpr std::uint32_t kWholeBatchRetries = 2;

}  // namespace

void LaneShard::pause(std::uint32_t index, LanePause reason, MonotonicTime until) {
  lanes_[index].state = LaneState::kWaiting;
  lanes_[index].pause = reason;
  timers_.add(index, until);
}

void LaneShard::end_pause(std::uint32_t index) {
  timers_.remove(index);
  make_ready(index, false);
}

[[gnu::noinline]] bool LaneShard::may_call(std::uint32_t index, MonotonicTime now) {
  Lane& lane = lanes_[index];
  const Partition& partition = partition_of(lane);
  if ((partition.is_throttled || partition.is_interrupted) && withhold(index)) {
    lane.pause = LanePause::kNoPause;  // its tenant's other sessions must not wait for it
    return false;
  }
  if (lane.is_interrupted) {
    lane.is_interrupted = false;
    pause(index, LanePause::kHandOver, now + kRestAfterInterruption);
    return false;
  }
  if (nodes_[lane.head].crashes > 0 && !admit_suspect(index, now)) {
    return false;
  }
  if (!rates_.has_tenants() || lane.has(Lane::kQuarantined)) {
    return true;
  }
  std::string tenant(lane.session().view_or_empty());
  try {
    tenant = options_.tenant_of ? options_.tenant_of(tenant) : tenant;
  } catch (...) {
    lane.current = pop_front(index);
    halt(index, Error(outcome_of_thrown(retry_thrown).cause.error())
                    .with_context("tenant_of must accept every session, but it threw"));
    return false;
  }
  // Even a tenant that is within its limit has one ready lane at a time, so tenants take turns.
  const std::optional<std::uint32_t> ticket =
      rates_.call_or_queue(tenant, index, lane.pause == LanePause::kTenant, now);
  if (ticket.has_value()) {
    lane.running_slot = *ticket;
    pause(index, LanePause::kTenant, now + kTenantPause);
  }
  wake_tenants(now);
  return !ticket.has_value();
}

void LaneShard::wake_tenants(MonotonicTime now) {
  rates_.advance(now, [this](RateLimits::Waiter waiter) {
    const Lane* const lane = lanes_.contains(waiter.lane) ? &lanes_[waiter.lane] : nullptr;
    if (lane == nullptr || lane->pause != LanePause::kTenant ||
        lane->running_slot != waiter.ticket) {
      return false;
    }
    if (lane->state == LaneState::kWaiting) {
      end_pause(waiter.lane);
    }
    return lane->state == LaneState::kReady;
  });
}

[[gnu::noinline]] void LaneShard::correct_calls(RunId run, const Outcome& outcome,
                                                MonotonicTime now) {
  const int calls = outcome.quarantine == Outcome::Quarantine::kDropped ? 0 : outcome.calls;
  if (calls == 1) {
    return;
  }
  rates_.correct(run.number, calls);
  if (!rates_.has_tenants()) {
    return;
  }
  std::string tenant(lanes_[run.lane].session().view_or_empty());
  try {
    tenant = options_.tenant_of ? options_.tenant_of(tenant) : tenant;
  } catch (...) {
    return;  // may_call() reports it
  }
  rates_.correct_tenant(tenant, run.lane, calls, now);
  wake_tenants(now);
}

[[gnu::noinline]] void LaneShard::await_batch(std::uint32_t index) {
  const Lane& lane = lanes_[index];
  if (lane.state == LaneState::kIdle) {
    clear_evictable(index);
    pause(index, LanePause::kBatch, now_ + options_.batch_wait);
  }
  const bool is_full =
      lane.has(Lane::kSpilled) ||
      lane.length >= std::min(options_.batch_records_max, options_.lane_records_max);
  if (is_full && lane.state == LaneState::kWaiting && lane.pause == LanePause::kBatch) {
    end_pause(index);
  }
}

[[gnu::noinline]] void LaneShard::begin_batch(std::uint32_t index, Attempt& attempt) {
  Lane& lane = lanes_[index];
  // A crash is charged to the first record of a batch, whichever has caused it.
  if (nodes_[lane.current].crashes > 0) {
    lane.unproven = static_cast<std::uint16_t>(options_.batch_records_max);
    lane.has_crashed = true;
  }
  std::size_t size = options_.batch_records_max;
  if (lane.unproven > 0) {
    size = lane.has_crashed ? 1U : lane.unproven / 2U;
  }
  Batch batch;
  while (batch.nodes.size() + 1 < size && lane.head != kNone && nodes_[lane.head].crashes == 0) {
    batch.records.push_back(nodes_[lane.head].record);
    batch.nodes.push_back(pop_front(index));
  }
  if (!batch.nodes.empty()) {
    lane.has_batch = true;
    attempt.waiting = batches_.emplace(index, std::move(batch)).first->second.records;
  }
}

[[gnu::noinline]] void LaneShard::end_batch(std::uint32_t index, Outcome& outcome) {
  Lane& lane = lanes_[index];
  lane.has_batch = false;
  std::vector<std::uint32_t> nodes = std::move(batches_.extract(index).mapped().nodes);
  WEIR_ASSERT(outcome.taken <= nodes.size());
  const Partition& partition = partition_of(lane);
  const bool is_detached = nodes_[lane.current].epoch != partition.epoch;
  const std::size_t done = outcome.kind == Outcome::Kind::kOk && !is_detached ? outcome.taken : 0U;
  for (; nodes.size() > done; nodes.pop_back()) {
    if (is_detached || (partition.is_draining && !partition.keeps_queued)) {
      complete(index, nodes.back(), Fate::kDiscarded);
    } else {
      push_front(index, nodes.back());
    }
  }
  for (const std::uint32_t node : nodes) {
    ++counters_.finished;
    complete(index, std::exchange(lane.current, node), Fate::kDone);
  }
  const bool is_dead = outcome.kind == Outcome::Kind::kDead;
  const bool keeps_failing =
      outcome.kind == Outcome::Kind::kRetry && outcome.is_counted &&
      !is_requested_wait(index, outcome) &&
      (lane.unproven > 0 || nodes_[lane.current].failures >= kWholeBatchRetries);
  if (outcome.taken > 0 && (is_dead || keeps_failing)) {
    lane.unproven = static_cast<std::uint16_t>(outcome.taken + 1);
    lane.has_crashed = false;
    outcome.kind = Outcome::Kind::kRetry;
    outcome.is_counted = !is_dead;
  }
}

}  // namespace weir::internal
