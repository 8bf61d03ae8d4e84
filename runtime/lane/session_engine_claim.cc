#include "runtime/lane/session_engine_impl.h"

#include <algorithm>
#include <utility>

// Commits that claim partitions, and what the commits of other members say about an outage.

namespace weir::internal {

namespace {

constexpr Duration kPeersInterval = std::chrono::seconds(2);

}  // namespace

void SessionEngineImpl::claim(std::uint32_t number, std::int32_t generation, Offset log_end) {
  std::optional<CrashWatch::Options> crashes;
  if (!parts_.running_records.empty() && options_.crashes_max > 1) {
    crashes = {running_records_ != nullptr ? running_records_->id() : 0, options_.crashes_max};
  }
  dispatcher_.claim(number, generation, log_end, crashes);
  parts_.on_fence(number, {generation, dispatcher_.epoch(number)});
}

void SessionEngineImpl::demand_claim(std::uint32_t number) {
  if (!dispatcher_.demand_claim(number)) {
    return;
  }
  claims_.push_back(number);
  if (const std::uint32_t owner = parts_.fence_owner ? parts_.fence_owner(number) : number;
      dispatcher_.demand_claim(owner)) {
    claims_.push_back(owner);
  }
}

// These partitions have run nothing, so there is nothing to flush. If the commit cannot be written
// now, step_commit() repeats it.
Status SessionEngineImpl::commit_claims() {
  const std::vector<std::uint32_t> numbers = std::exchange(claims_, {});
  if (numbers.empty() || !commit_.empty() || !lease_.is_held() || !flush_failure_.ok()) {
    return {};
  }
  snapshot_commit(numbers);
  return continue_commit();
}

void SessionEngineImpl::follow_failing_peers() {
  if (!parts_.group_offsets || now() < peers_due_) {
    return;
  }
  if (!dispatcher_.has_failing()) {
    dispatcher_.set_failing_elsewhere(0);
    return;
  }
  // Without the lease the coordinator may be unreachable, and the request would block.
  if (!lease_.is_held()) {
    return;
  }
  const Result<std::vector<PartitionOffset>> offsets = parts_.group_offsets();
  peers_due_ = now() + kPeersInterval;
  if (!offsets.ok()) {
    return;  // the last count stays in effect
  }
  std::uint32_t sessions = 0;
  for (const auto& [partition, committed] : *offsets) {
    const auto number = numbers_.find(partition);
    const bool is_own = number != numbers_.end() && dispatcher_.is_assigned(number->second);
    if (!is_own && std::ranges::count(topics_, partition.topic) > 0) {
      sessions = std::min<std::uint32_t>(sessions + Dispatcher::failing_in(committed), UINT16_MAX);
    }
  }
  dispatcher_.set_failing_elsewhere(sessions);
}

}  // namespace weir::internal
