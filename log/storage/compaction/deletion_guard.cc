#include "log/storage/compaction/deletion_guard.h"

#include <algorithm>

namespace weir::log {

Offset DeletionGuard::horizon() const {
  const MutexLock lock(mutex_);
  return horizon_;
}

void DeletionGuard::raise_horizon(Offset horizon) {
  const MutexLock lock(mutex_);
  horizon_ = std::max(horizon_, horizon);
}

bool DeletionGuard::admit(const Follower& follower, Duration patience) {
  const MutexLock lock(mutex_);
  if (const auto hold = std::ranges::find(holds_, follower.id, &Hold::id); hold != holds_.end()) {
    if (follower.log_end >= hold->from) {
      // The hold stays at the durable end, so that a crash of the follower does not void it.
      if (const Offset safe = std::min(follower.durable_end, follower.log_end); safe > hold->from) {
        *hold = {follower.id, safe, clock_.monotonic() + patience};
      }
      return true;
    }
    holds_.erase(hold);
  }
  // During a removal, a new copy could read a record and then miss its deletion.
  const bool can_start = follower.is_empty && !is_removing_;
  if (!can_start && !follower.has_all_committed && follower.log_end < horizon_) {
    return false;
  }
  holds_.push_back({follower.id, follower.log_end, clock_.monotonic() + patience});
  return true;
}

void DeletionGuard::release_all() {
  const MutexLock lock(mutex_);
  holds_.clear();
}

std::optional<Offset> DeletionGuard::held_from() const {
  const MutexLock lock(mutex_);
  return lowest_hold();
}

std::optional<Offset> DeletionGuard::lowest_hold() const {
  const MonotonicTime now = clock_.monotonic();
  std::optional<Offset> lowest;
  for (const Hold& hold : holds_) {
    if (now < hold.until) {
      lowest = std::min(hold.from, lowest.value_or(hold.from));
    }
  }
  return lowest;
}

bool DeletionGuard::begin_removal(Offset end) {
  const MutexLock lock(mutex_);
  if (lowest_hold().value_or(end) < end) {
    return false;
  }
  std::erase_if(holds_, [end](const Hold& hold) { return hold.from < end; });
  horizon_ = std::max(horizon_, end);
  is_removing_ = true;
  return true;
}

void DeletionGuard::end_removal() {
  const MutexLock lock(mutex_);
  is_removing_ = false;
}

}  // namespace weir::log
