#include "operators/task/release_schedule.h"

#include "operators/plan/time_plan.h"

#include <algorithm>

namespace weir::internal {

void ReleaseSchedule::add(std::size_t step, Node& node, const NodeClock& clock) {
  if (clock.plan().role != ReleaseRole::kNone) {
    entries_.push_back({step, &node, &clock});
  }
}

// An operator that has yet to read its store is due at once, but is not advanced to a negative time.
Timestamp ReleaseSchedule::next_release(const Entry& entry) const {
  Timestamp due = INT64_MAX;
  if (entry.follows()) {
    due = add_or_max(std::max<Timestamp>(entry.node->next_release_time(), 0), entry.lag_ms());
  }
  due = closing_.contains(due) ? add_or_max(closing_.until, 1) : due;
  return entry.clock->plan().role == ReleaseRole::kFollowsTask && due > own_time_ ? INT64_MAX : due;
}

// The operators have been advanced to the time of the last stamp.
Timestamp ReleaseSchedule::next_release() const {
  Timestamp next = INT64_MAX;
  for (const Entry& entry : entries_) {
    next = std::min(next, next_release(entry));
  }
  return std::max(next, add_or_max(order_.last().time, 1));
}

Timestamp ReleaseSchedule::quiet_until() const {
  const Entry* follower = nullptr;
  for (const Entry& entry : entries_) {
    if (entry.clock->plan().role > ReleaseRole::kFeeds &&
        (std::exchange(follower, &entry) != nullptr || !entry.clock->plan().releases_in_order)) {
      return kNoTimestamp;
    }
  }
  const Timestamp due = follower == nullptr || must_stop() ? INT64_MAX : next_release(*follower);
  return due == INT64_MAX ? kNoTimestamp : due;
}

void ReleaseSchedule::publish() {
  order_.set_release(next_release());
}

// An operator must not advance while one upstream of it still has results to release.
void ReleaseSchedule::advance_all(Timestamp time, std::size_t first) {
  for (std::size_t i = first; i < entries_.size() && !pauses_.any(); ++i) {
    const Entry& entry = entries_[i];
    const bool advances =
        time >= 0 &&
        (entry.clock->plan().is_tentative ? next_release(entry) <= time : entry.follows());
    advance_(entry.step, advances ? closing_.event_time(time) - entry.lag_ms() : kNoTimestamp);
    if (pauses_.any() && time >= 0) {
      pauses_.activity().next_entry = static_cast<std::uint32_t>(i + 1);
    }
  }
}

bool ReleaseSchedule::release_until(Timestamp time) {
  if (time <= order_.last().time) {
    return false;
  }
  advance_all(kNoTimestamp);
  bool has_released = false;
  for (Timestamp due = next_release(); due <= time && due != INT64_MAX && !must_stop();
       due = next_release()) {
    order_.advance_to({due, 0});
    advance_all(due);
    has_released = true;
  }
  return has_released;
}

void ReleaseSchedule::advance_to(Timestamp time) {
  own_time_ = std::max(own_time_, time);
  release_until(time);
  if (time > order_.last().time && !must_stop()) {
    order_.advance_to({time, 0});
    advance_all(time);
  }
}

void ReleaseSchedule::close(std::size_t step, Timestamp until, Timestamp stamp_time) {
  const auto entry = std::ranges::find(entries_, step, &Entry::step);
  if (entry == entries_.end() || !entry->follows()) {
    return;
  }
  // The steps close one after the other, so each needs ties of its own. Otherwise its first ones
  // would be raised to the last of the step before, which differs between partitions.
  constexpr std::int64_t kTiesOfStep = std::int64_t{1} << 42U;
  const auto first_input_tie = static_cast<std::int64_t>(source_of(0, PartitionId(0)));
  const std::int64_t earlier = std::count_if(
      entries_.begin(), entry, [](const Entry& one) { return one.clock->withholds_results(); });
  const std::int64_t first_tie = std::min(earlier * kTiesOfStep, first_input_tie - kTiesOfStep);
  for (Timestamp due = entry->node->next_release_time();
       due <= until && due != INT64_MAX && !context_.failed() && !pauses_.any();
       due = std::max(entry->node->next_release_time(), due + 1)) {
    const std::int64_t ahead = add_or_max(due, entry->lag_ms()) - closing_.event_time(stamp_time);
    const std::int64_t tie = first_tie + std::clamp<std::int64_t>(ahead, 0, kTiesOfStep - 1);
    order_.advance_to({stamp_time, static_cast<std::uint64_t>(tie)});
    advance_(step, due);
  }
}

}  // namespace weir::internal
