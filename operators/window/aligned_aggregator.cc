#include "operators/window/aligned_aggregator.h"

#include <algorithm>

namespace weir::internal {

bool AlignedAggregator::aggregate(ByteView key, Flow& flow) {
  const Timestamp time = window_time(flow);
  if (time < pane_.from || time >= pane_.to) {
    pane_ = shape().pane_of(time);
  }
  Timestamp first = pane_.first_start;
  for (; first < open_from() && first <= pane_.last_start; first += shape().advance_ms) {
    drop_late(first, flow);
  }
  if (first > pane_.last_start) {
    return first == pane_.first_start;  // a record without windows is not late
  }
  add_to_windows(key, first, pane_.last_start, flow);
  return true;
}

void AlignedAggregator::add_to_windows(ByteView key, Timestamp first, Timestamp last, Flow& flow) {
  const Timestamp visible_from = can_lag() ? readable_from() : 0;
  if (first < last && rows().may_be_checkpointed()) {
    want_rows(key, first, last);
    load_wanted();
  }
  for (Timestamp start = first; start <= last; start += shape().advance_ms) {
    Entry* entry = checked(store_.find_or_load(key, start));
    const NullableBytes stored =
        start < visible_from ? NullableBytes() : state::KeyValueStore::value(*entry);
    const Timestamp latest =
        stored.is_null() ? kNoTimestamp : state::KeyValueStore::timestamp(*entry);
    const Timestamp timestamp = std::max(latest, flow.record.timestamp);
    if (update_decoded(entry, start, timestamp, flow)) {
      continue;
    }
    update(entry, start, stored.is_null() ? EncodedAggregate() : aggregate_of(*entry), timestamp,
           flow);
  }
}

// Assumes that the records fall into the same window as the previous one.
void AlignedAggregator::prefetch(std::span<const RecordView> records) {
  hashes_.clear();
  for (const RecordView& record : records) {
    hashes_.push_back(
        state::KeyValueStore::hash(store_.row_key(record.key.view_or_empty(), pane_.last_start)));
    rows().prefetch(hashes_.back());
  }
  for (const std::uint64_t hash : hashes_) {
    rows().prefetch_entry(hash);
  }
}

void AlignedAggregator::load_rows(std::span<const RecordView> records) {
  Pane pane = pane_;
  for (const RecordView& record : records) {
    const Timestamp time = record.timestamp;
    if (record.key.is_null() || time < 0 || time > kWindowTimeMax) {
      continue;
    }
    if (time < pane.from || time >= pane.to) {
      pane = shape().pane_of(time);
    }
    want_rows(record.key.view(), std::max(pane.first_start, open_from()), pane.last_start);
  }
  load_wanted();
}

// A loaded row stays in memory until the next commit, so a batch takes little of the store's limit.
void AlignedAggregator::want_rows(ByteView key, Timestamp first, Timestamp last) {
  const std::size_t bytes_max = std::min<std::size_t>(rows().memory_limit() / 16, 256U << 10U);
  for (Timestamp start = first;
       start <= last && wanted_keys_.size() + (wanted_ends_.size() * sizeof(Entry)) < bytes_max;
       start += shape().advance_ms) {
    wanted_keys_.append(store_.row_key(key, start));
    wanted_ends_.push_back(wanted_keys_.size());
  }
}

void AlignedAggregator::load_wanted() {
  wanted_.clear();
  std::size_t begin = 0;
  for (const std::size_t end : wanted_ends_) {
    wanted_.push_back(ByteView(wanted_keys_).substr(begin, end - begin));
    begin = end;
  }
  rows().load_many(wanted_).ignore("the lookup of the row reports it");
  wanted_keys_.clear();
  wanted_ends_.clear();
}

std::unique_ptr<WindowLogic> make_aligned_aggregator(const WindowParts& parts) {
  return std::make_unique<AlignedAggregator>(parts);
}

}  // namespace weir::internal
