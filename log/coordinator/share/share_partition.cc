#include "log/coordinator/share/share_partition.h"

#include <weir/runtime/assert.h>

#include <algorithm>
#include <iterator>
#include <utility>

namespace weir::log {
namespace {

// How far the rest of a batch may exceed the window. The state must fit into one record.
constexpr std::int64_t kWindowExcessMax = 20'000;

std::int64_t offsets_between(Offset first, Offset last) {
  return last.value() - first.value() + 1;
}

DeliveryState state_after(AcknowledgeType type) {
  switch (type) {
    case AcknowledgeType::kAccept:
      return DeliveryState::kAcknowledged;
    case AcknowledgeType::kRelease:
      return DeliveryState::kAvailable;
    default:
      return DeliveryState::kArchived;
  }
}

}  // namespace

SharePartition::SharePartition(const ShareProgress& stored, const ShareLimits& limits)
    : limits_(limits), start_(stored.start), end_(stored.start) {
  WEIR_ASSERT(start_ >= Offset(0));
  for (const DeliveryRange& range : stored.ranges) {
    if (range.last < end_) {
      continue;
    }
    extend_to(range.first);
    const DeliveryState state = is_finished(range.state) ? range.state : DeliveryState::kAvailable;
    ranges_.emplace(end_, Range{range.last, state, range.deliveries});
    end_ = range.last.next();
  }
  drop_finished();
}

void SharePartition::extend_to(Offset end) {
  if (end > end_) {
    ranges_.emplace_hint(ranges_.end(), end_, Range{.last = end.plus(-1)});
    end_ = end;
  }
}

// Returns the range that now begins at `offset`. Requires: start_ <= offset.
SharePartition::Ranges::iterator SharePartition::split_at(Offset offset) {
  if (offset >= end_) {
    return ranges_.end();
  }
  const auto found = std::prev(ranges_.upper_bound(offset));
  if (found->first == offset) {
    return found;
  }
  const auto upper = ranges_.emplace_hint(std::next(found), offset, found->second);
  found->second.last = offset.plus(-1);
  return upper;
}

template <class Change>
void SharePartition::change(Offset first, Offset last, const Change& apply) {
  first = std::max(first, start_);
  if (first > last) {
    return;
  }
  extend_to(last.next());
  const auto end = split_at(last.next());
  for (auto at = split_at(first); at != end; ++at) {
    apply(at->second);
  }
  coalesce(first, last);
}

// Joins equal neighbors among the ranges that touch [first, last].
void SharePartition::coalesce(Offset first, Offset last) {
  auto at = ranges_.lower_bound(first);
  if (at != ranges_.begin()) {
    --at;
  }
  while (at != ranges_.end() && at->first <= last) {
    Range& range = at->second;
    const auto next = std::next(at);
    if (next == ranges_.end() || next->second.state != range.state ||
        next->second.deliveries != range.deliveries || next->second.holder != range.holder ||
        next->second.expiry != range.expiry) {
      at = next;
      continue;
    }
    range.last = next->second.last;
    range.is_changed = range.is_changed || next->second.is_changed;
    ranges_.erase(next);
  }
}

void SharePartition::drop_finished() {
  while (!ranges_.empty() && is_finished(ranges_.begin()->second.state)) {
    start_ = ranges_.begin()->second.last.next();
    ranges_.erase(ranges_.begin());
    has_changes_ = true;
  }
}

void SharePartition::lock(Range& range, LockHolder holder) {
  range.state = DeliveryState::kAcquired;
  range.holder = holder;
  range.expiry = now_ + limits_.lock_duration;
  next_expiry_ = std::min(next_expiry_, range.expiry);
}

void SharePartition::settle(Range& range, DeliveryState state) {
  const bool is_exhausted =
      state == DeliveryState::kAvailable && range.deliveries >= limits_.deliveries_max;
  range = {range.last, is_exhausted ? DeliveryState::kArchived : state, range.deliveries, true};
  has_changes_ = true;
}

template <class Matches>
void SharePartition::release_if(const Matches& matches) {
  next_expiry_ = MonotonicTime::max();
  for (auto& [first, range] : ranges_) {
    if (range.state != DeliveryState::kAcquired) {
      continue;
    }
    if (matches(range)) {
      settle(range, DeliveryState::kAvailable);
    } else {
      next_expiry_ = std::min(next_expiry_, range.expiry);
    }
  }
  coalesce(start_, end_);
  drop_finished();
}

void SharePartition::advance_time(MonotonicTime now) {
  now_ = std::max(now_, now);
  if (next_expiry_ <= now_) {
    release_if([this](const Range& range) { return range.expiry <= now_; });
  }
}

void SharePartition::release_all(LockHolder holder) {
  release_if([holder](const Range& range) { return range.holder == holder; });
}

bool SharePartition::has_locks_of(LockHolder holder) const {
  return std::ranges::any_of(ranges_, [holder](const auto& entry) {
    return entry.second.state == DeliveryState::kAcquired && entry.second.holder == holder;
  });
}

void SharePartition::follow_log_start(Offset log_start) {
  if (log_start > start_) {
    change(start_, log_start.plus(-1),
           [this](Range& range) { settle(range, DeliveryState::kArchived); });
    drop_finished();
  }
}

std::optional<Offset> SharePartition::next_offset() const {
  for (const auto& [first, range] : ranges_) {
    if (range.state == DeliveryState::kAvailable) {
      return first;
    }
  }
  return is_window_full() ? std::nullopt : std::optional(end_);
}

bool SharePartition::acquire(const DeliverableRecords& records, Acquisition& fetch) {
  if (records.from > end_) {
    return false;
  }
  Offset next = records.from;
  for (const DeliverableRecords::Run& run : records.runs) {
    if (run.last < next) {
      continue;
    }
    skip(next, std::min(run.first, end_).plus(-1));  // this can make room in the window
    const bool continues_batch = !run.starts_batch && !fetch.splits_batches && next > records.from;
    if (!continues_batch && (fetch.is_full() || (run.first >= end_ && is_window_full()))) {
      return false;
    }
    skip(next, run.first.plus(-1));
    if (!acquire_run(std::max(next, run.first), run, fetch)) {
      return false;
    }
    next = run.last.next();
  }
  skip(next, records.end.plus(-1));
  return !fetch.is_full();
}

// Archives offsets that have nothing to deliver. A member that holds one reports it itself.
void SharePartition::skip(Offset first, Offset last) {
  change(first, last, [this](Range& range) {
    if (range.state == DeliveryState::kAvailable) {
      settle(range, DeliveryState::kArchived);
    }
  });
  drop_finished();
}

// Returns whether it has passed the whole run.
bool SharePartition::acquire_run(Offset first, const DeliverableRecords::Run& run,
                                 Acquisition& fetch) {
  for (Offset at = std::max(first, start_); at <= run.last;) {
    const Range range =
        at < end_ ? std::prev(ranges_.upper_bound(at))->second : Range{.last = run.last};
    Offset last = std::min(range.last, run.last);
    if (range.state == DeliveryState::kAvailable) {
      const std::int64_t count = std::min(offsets_between(at, last), allowance(at, range, fetch));
      if (count <= 0) {
        return false;
      }
      last = at.plus(count - 1);
      const auto deliveries = static_cast<std::int16_t>(std::min(range.deliveries + 1, INT16_MAX));
      change(at, last, [&](Range& taken) {
        taken.deliveries = deliveries;
        lock(taken, fetch.holder);
      });
      append_range(fetch.ranges, {at, last, DeliveryState::kAcquired, deliveries});
      fetch.count += count;
      if (fetch.suspects_left) {
        *fetch.suspects_left -= count;
      }
    }
    at = last.next();
  }
  return true;
}

// How many records of an available range the fetch may take, from `first` on.
//
// A record that makes consumers fail takes its neighbors with it. From half of the delivery limit
// on, each delivery therefore has fewer records, and the last one has a single record.
std::int64_t SharePartition::allowance(Offset first, const Range& range, Acquisition& fetch) const {
  const int suspect_from = std::max(2, (limits_.deliveries_max + 1) / 2);
  const bool is_suspect = range.deliveries >= suspect_from;
  if (is_suspect && fetch.count == 0) {
    const bool is_last_attempt = range.deliveries + 1 >= limits_.deliveries_max;
    const std::int64_t all = std::min(offsets_between(first, range.last), fetch.records_max);
    const int halvings = std::min(range.deliveries - suspect_from + 1, 30);
    fetch.suspects_left = is_last_attempt ? 1 : std::max<std::int64_t>(1, all >> halvings);
    return *fetch.suspects_left;
  }
  if (fetch.suspects_left) {
    const bool continues = !fetch.ranges.empty() && fetch.ranges.back().last.next() == first &&
                           fetch.ranges.back().deliveries == range.deliveries + 1;
    return continues ? *fetch.suspects_left : 0;
  }
  if (is_suspect) {
    return 0;
  }
  const std::int64_t wanted = fetch.splits_batches ? fetch.records_max - fetch.count : INT64_MAX;
  const std::int64_t window = limits_.window_max + (fetch.splits_batches ? 0 : kWindowExcessMax);
  return first < end_ ? wanted : std::min(wanted, window - (end_.value() - start_.value()));
}

SharePartition::Verdict SharePartition::check(LockHolder holder,
                                              const Acknowledgement& acknowledgement) const {
  if (acknowledgement.last < start_) {
    return Verdict::kOk;
  }
  if (acknowledgement.last >= end_) {
    // An empty window is also what a new leader knows of records that the last one has delivered.
    return ranges_.empty() ? Verdict::kNotHeld : Verdict::kNeverFetched;
  }
  const auto first = std::prev(ranges_.upper_bound(std::max(acknowledgement.first, start_)));
  const bool holds_all =
      std::all_of(first, ranges_.upper_bound(acknowledgement.last), [holder](const auto& entry) {
        return entry.second.state == DeliveryState::kAcquired && entry.second.holder == holder;
      });
  return holds_all ? Verdict::kOk : Verdict::kNotHeld;
}

SharePartition::Verdict SharePartition::acknowledge(LockHolder holder,
                                                    std::span<const Acknowledgement> all) {
  for (const Acknowledgement& acknowledgement : all) {
    if (const Verdict verdict = check(holder, acknowledgement); verdict != Verdict::kOk) {
      return verdict;
    }
  }
  for (const Acknowledgement& acknowledgement : all) {
    change(acknowledgement.first, acknowledgement.last, [&](Range& range) {
      if (acknowledgement.type == AcknowledgeType::kRenew) {
        lock(range, holder);
      } else {
        settle(range, state_after(acknowledgement.type));
      }
    });
  }
  drop_finished();
  return Verdict::kOk;
}

ShareProgress SharePartition::take_changes() {
  ShareProgress changes{.start = start_};
  for (auto& [first, range] : ranges_) {
    if (!std::exchange(range.is_changed, false)) {
      continue;
    }
    DeliveryRange stored{first, range.last, range.state, range.deliveries};
    if (range.state == DeliveryState::kAcquired) {  // again, since it was released
      stored.state = DeliveryState::kAvailable;
      --stored.deliveries;
    }
    append_range(changes.ranges, stored);
  }
  has_changes_ = false;
  return changes;
}

}  // namespace weir::log
