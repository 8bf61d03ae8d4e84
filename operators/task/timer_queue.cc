#include "operators/task/timer_queue.h"

#include <weir/operators/timer_store.h>
#include <weir/state/row_key.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace weir::internal {
namespace {

std::size_t queued_bytes(const TimerQueue::Timer& timer) {
  return sizeof(timer) + timer.key.size();
}

}  // namespace

state::StoreSchema timer_schema(TimerClock clock) {
  return {
      .kind = state::StoreKind::kWindow,
      .is_aligned = true,
      .parameters = clock == TimerClock::kEventTime ? "event-time timers" : "wall-clock timers"};
}

state::StoreSchema indexed_timer_schema(TimerClock clock) {
  state::StoreSchema schema = timer_schema(clock);
  schema.is_aligned = false;
  return schema;
}

Status TimerQueue::set(ByteView key, Timestamp time, Timestamp written_at) {
  WEIR_TRY_ASSIGN(state::KeyValueStore::Entry* const entry, rows_.find_or_load(key, time));
  if (!state::KeyValueStore::value(*entry).is_null()) {
    return {};
  }
  WEIR_TRY(rows_.put(entry, ByteView(""), std::max<Timestamp>(written_at, 0)));
  if (Timer timer{time, std::string(key)}; timer < unloaded_) {
    push(std::move(timer));
    if (!share_.allows(bytes_) && heap_.size() > 1) {
      drop_later_half();
    }
  }
  return {};
}

// The tombstone keeps the row's timestamp: the timer's own time may be too far in the future for
// the changelog.
Result<bool> TimerQueue::cancel(ByteView key, Timestamp time) {
  WEIR_TRY_ASSIGN(const state::NullableValue found, rows_.get(key, time));
  if (!found.has_value()) {
    return false;
  }
  WEIR_TRY_ASSIGN(state::KeyValueStore::Entry* const entry, rows_.find_or_load(key, time));
  WEIR_TRY(rows_.put(entry, {}, found->timestamp));
  return true;
}

Status TimerQueue::cancel_all(ByteView key) {
  Status cancelled;
  WEIR_TRY(rows_.fetch(key, {}, [&](const state::TimedRow& row) {
    cancelled = cancel(key, row.time).status();
    return cancelled.ok();
  }));
  return cancelled;
}

void TimerQueue::push(Timer timer) {
  bytes_ += queued_bytes(timer);
  heap_.push_back(std::move(timer));
  std::ranges::push_heap(heap_, std::greater<>());
}

void TimerQueue::drop_later_half() {
  const auto middle = heap_.begin() + static_cast<std::ptrdiff_t>(heap_.size() / 2);
  std::ranges::nth_element(heap_, middle, std::less<>());
  unloaded_ = std::move(*middle);
  heap_.erase(middle, heap_.end());
  std::ranges::make_heap(heap_, std::greater<>());
  bytes_ = 0;
  for (const Timer& timer : heap_) {
    bytes_ += queued_bytes(timer);
  }
}

Status TimerQueue::refill() {
  WEIR_TRY_ASSIGN(const auto rows,
                  rows_.rows().scan(rows_.row_key(unloaded_.key, unloaded_.time), std::nullopt));
  for (; rows->valid(); rows->next()) {
    const state::TimedRow row = state::parse_row_key(state::StoreKind::kWindow, rows->key());
    Timer timer{row.time, std::string(row.key)};
    if (!share_.allows(2 * bytes_)) {
      unloaded_ = std::move(timer);
      return {};
    }
    push(std::move(timer));
  }
  WEIR_TRY(rows->status());
  unloaded_ = {INT64_MAX, {}};
  return {};
}

Result<std::optional<TimerQueue::Timer>> TimerQueue::pop(Timestamp limit) {
  while (next_time() <= std::min(limit, kTimerTimeMax)) {
    if (heap_.empty()) {
      WEIR_TRY(refill());
      continue;
    }
    std::ranges::pop_heap(heap_, std::greater<>());
    Timer timer = std::move(heap_.back());
    heap_.pop_back();
    bytes_ -= queued_bytes(timer);
    WEIR_TRY_ASSIGN(const bool was_set, cancel(timer.key, timer.time));
    if (was_set) {
      return std::optional(std::move(timer));
    }
  }
  return std::optional<Timer>();
}

Result<std::optional<TimerQueue::Timer>> TimerQueue::pop(ByteView key, Timestamp limit) {
  std::optional<Timer> first;
  WEIR_TRY(rows_.fetch(key, {.to = limit}, [&](const state::TimedRow& row) {
    first = Timer{row.time, std::string(key)};
    return false;
  }));
  WEIR_TRY(first.has_value() ? cancel(key, first->time).status() : Status());
  return first;
}

Result<Timestamp> TimerQueue::last_time() {
  Timestamp last = kNoTimestamp;
  WEIR_TRY(rows_.scan({.reverse = true, .includes_expired = true}, [&](const state::TimedRow& row) {
    last = row.time;
    return false;
  }));
  return last;
}

}  // namespace weir::internal
