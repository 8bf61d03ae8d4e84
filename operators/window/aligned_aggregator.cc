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
    drop_late(flow);
  }
  if (first > pane_.last_start) {
    return first == pane_.first_start;  // a record without windows is not late
  }
  add_to_windows(key, first, pane_.last_start, flow);
  return true;
}

void AlignedAggregator::add_to_windows(ByteView key, Timestamp first, Timestamp last, Flow& flow) {
  const Timestamp visible_from = can_lag() ? readable_from() : 0;
  for (Timestamp start = first; start <= last; start += shape().advance_ms) {
    Entry* entry = checked(store_.find_or_load(key, start));
    const NullableBytes stored =
        start < visible_from ? NullableBytes() : state::KeyValueStore::value(*entry);
    const Timestamp latest =
        stored.is_null() ? kNoTimestamp : state::KeyValueStore::timestamp(*entry);
    update(entry, start, stored, std::max(latest, flow.record.timestamp), flow);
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

std::unique_ptr<WindowLogic> make_aligned_aggregator(const WindowParts& parts) {
  return std::make_unique<AlignedAggregator>(parts);
}

}  // namespace weir::internal
