#include "state/store/key_index.h"
#include "state/store/retention.h"

#include <weir/runtime/assert.h>
#include <weir/state/row_key.h>
#include <weir/state/timed_store.h>

#include <algorithm>
#include <utility>

namespace weir::state {

TimedStore::TimedStore(KeyValueStore& store, ReadView view)
    : store_(&store), view_(view), is_aligned_(store.key_index_ == nullptr) {
  WEIR_ASSERT(schema().is_timed());
}

Timestamp TimedStore::observed_time() const {
  return view_ == ReadView::kCommitted ? retention().committed_time() : store_->observed_time_;
}

Timestamp TimedStore::visible_from() const {
  return time_before(observed_time(), schema().retention_ms - 1);
}

bool TimedStore::accepts(Timestamp time) const {
  if (time >= visible_from()) {
    return schema().retention_ms > 0 || !schema().has_strict_retention;
  }
  if (time >= kEarliestTime && retention().retains(time)) {
    return true;
  }
  if (schema().has_strict_retention || time < kEarliestTime) {
    return false;
  }
  constexpr std::int64_t kSegmentMsMin = 60'000;
  const std::int64_t segment_ms = std::max(schema().retention_ms / 2, kSegmentMsMin);
  return time / segment_ms >= time_before(observed_time(), schema().retention_ms) / segment_ms;
}

void TimedStore::retain_from(Timestamp time) const {
  retention().retain_from(time);
}

TimeRange TimedStore::clamp(TimeRange range) const {
  range.from = std::max(range.from, range.includes_expired ? kEarliestTime : visible_from());
  return range;
}

Status TimedStore::fetch(ByteView key, const TimeRange& range, const RowVisitor& visit) {
  const TimeRange times = clamp(range);
  if (times.from > times.to) {
    return {};
  }
  if (is_aligned_) {
    return fetch_aligned(std::string(key), times, visit);
  }
  std::string buffer = std::exchange(batch_, {});  // the visitor may fetch too
  Status fetched = store_->key_index_->fetch(key, times, view_, buffer, visit);
  batch_ = std::move(buffer);
  return fetched;
}

// Looks the key up at each window start that occurs in the store.
Status TimedStore::fetch_aligned(ByteView key, TimeRange range, const RowVisitor& visit) {
  while (true) {
    TimedRow row{.key = key, .time = range.from};
    if (range.from < range.to) {
      WEIR_TRY_ASSIGN(const auto first, store_->scan_range(row_keys_in(range), view_));
      if (!first->valid()) {
        return {};
      }
      row.time = load_time(first->key().data());
    }
    WEIR_TRY_ASSIGN(const NullableValue found, value_of(row));
    if (found.has_value() &&
        !visit({key, row.time, row.time, 0, std::string(found->value), found->timestamp})) {
      return {};
    }
    if (row.time == (range.reverse ? range.from : range.to)) {
      return {};
    }
    if (range.reverse) {
      range.to = row.time - 1;
    } else {
      range.from = row.time + 1;
    }
  }
}

Status TimedStore::scan(const TimeRange& range, const RowVisitor& visit) {
  const TimeRange times = clamp(range);
  if (times.from > times.to) {
    return {};
  }
  WEIR_TRY_ASSIGN(const auto found, store_->scan_range(row_keys_in(times), view_));
  for (; found->valid(); found->next()) {
    TimedRow row = parse_row_key(schema().kind, found->key());
    row.value = found->value();
    row.timestamp = found->timestamp();
    if (!visit(row)) {
      break;
    }
  }
  return found->status();
}

Result<std::optional<Timestamp>> TimedStore::next_time(Timestamp from) {
  std::optional<Timestamp> time;
  WEIR_TRY(scan({.from = from, .includes_expired = true}, [&](const TimedRow& row) {
    time = row.time;
    return false;
  }));
  return time;
}

TimedRow TimedStore::row_of(const Entry& entry) const {
  TimedRow row = parse_row_key(schema().kind, KeyValueStore::key(entry));
  row.value = KeyValueStore::value(entry).view_or_empty();
  row.timestamp = KeyValueStore::timestamp(entry);
  return row;
}

Status TimedStore::put_and_track(Entry* entry, NullableBytes value, Timestamp timestamp) {
  WEIR_TRY(store_->put(entry, value, timestamp));
  retention().on_write(*entry);
  if (!is_aligned_ && KeyIndex::is_stale(*entry)) {
    const internal::FairMutex::Lock latch(store_->latch_);
    store_->key_index_->update(*entry);
  }
  return {};
}

Result<TimedStore::Entry*> TimedStore::entry_of(const TimedRow& row) {
  row_key_.clear();
  append_row_key(schema().kind, row, row_key_);
  return store_->find_or_load(row_key_, KeyValueStore::hash(row_key_));
}

void TimedStore::prefetch(const TimedRow& row) {
  store_->key_index_->prefetch(row.key, row.time);
  row_key_.clear();
  append_row_key(schema().kind, row, row_key_);
  store_->prefetch(KeyValueStore::hash(row_key_));
}

Result<NullableValue> TimedStore::value_of(const TimedRow& row) {
  if (row.time < kEarliestTime) {
    return NullableValue();
  }
  row_key_.clear();
  append_row_key(schema().kind, row, row_key_);
  if (view_ == ReadView::kOpenScope) {
    return store_->peek(row_key_);
  }
  WEIR_TRY_ASSIGN(std::optional<OwnedValue> found, store_->get_committed(row_key_));
  if (!found.has_value()) {
    return NullableValue();
  }
  batch_ = std::move(found->value);
  return NullableValue(ValueView{batch_, found->timestamp});
}

Result<NullableValue> WindowByteStore::get(ByteView key, Timestamp start) {
  return value_of({.key = key, .time = start});
}

Result<bool> WindowByteStore::put(ByteView key, Timestamp start, NullableBytes value,
                                  Timestamp timestamp, HeadersView headers) {
  TimedRow row{.key = key, .time = start};
  if (schema().kind == StoreKind::kWindowWithDuplicates) {
    WEIR_TRY_ASSIGN(row.sequence, next_sequence(key, start));
  }
  if (retention().ignores(value) ? start < kEarliestTime : !accepts(start)) {
    return false;
  }
  WEIR_TRY_ASSIGN(Entry * entry, entry_of(row));
  WEIR_TRY(put(entry, value, timestamp));
  rows().set_changelog_headers(entry, headers);
  return true;
}

void WindowByteStore::prefetch_put(ByteView key, Timestamp start) {
  prefetch({.key = key, .time = start, .sequence = retention().sequence().last + 1});
}

// After a restart or a wraparound, the counter alone could overwrite or reorder duplicates.
Result<std::uint32_t> WindowByteStore::next_sequence(ByteView key, Timestamp start) {
  Retention::Sequence& sequence = retention().sequence();
  if (sequence.last >= std::uint32_t{INT32_MAX}) {
    sequence = {.last = 0, .unsure_until = observed_time()};
  }
  std::uint32_t next = ++sequence.last;
  if (start <= sequence.unsure_until) {
    const TimeRange window{.from = start, .to = start, .reverse = true, .includes_expired = true};
    WEIR_TRY(fetch(key, window, [&](const TimedRow& row) {
      next = std::max(next, row.sequence + 1);
      return false;
    }));
  }
  return next;
}

Result<TimedStore::Entry*> SessionByteStore::find_or_load(ByteView key, Timestamp start,
                                                          Timestamp end) {
  return entry_of({.key = key, .time = end, .start = start});
}

Result<NullableValue> SessionByteStore::get(ByteView key, Timestamp start, Timestamp end) {
  return value_of({.key = key, .time = end, .start = start});
}

Result<bool> SessionByteStore::put(ByteView key, Timestamp start, Timestamp end,
                                   NullableBytes value, Timestamp timestamp) {
  if (!accepts(end) || start < kEarliestTime) {
    return false;
  }
  WEIR_TRY_ASSIGN(Entry * entry, find_or_load(key, start, end));
  WEIR_TRY(put(entry, value, timestamp));
  return true;
}

Status SessionByteStore::find_sessions(ByteView key, const TimeRange& ends, Timestamp latest_start,
                                       const RowVisitor& visit) {
  return fetch(key, ends,
               [&](const TimedRow& row) { return row.start > latest_start || visit(row); });
}

}  // namespace weir::state
