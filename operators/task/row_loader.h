#pragma once

#include <weir/operators/internal/row_prefetcher.h>
#include <weir/runtime/record.h>
#include <weir/state/key_value_store.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <span>

namespace weir::internal {

inline constexpr std::size_t kRowsLoadedTogether = 128;

// Reads the rows of the first kRowsLoadedTogether records that are not in memory, in one batch.
inline void load_rows(state::KeyValueStore& store, std::span<const RecordView> records) {
  if (!store.may_be_checkpointed()) {
    return;
  }
  std::array<ByteView, kRowsLoadedTogether> keys;
  std::size_t count = 0;
  for (const RecordView& record : records.first(std::min(records.size(), keys.size()))) {
    if (!record.key.is_null()) {
      keys[count++] = record.key.view();
    }
  }
  store.load_many(std::span(keys).first(count)).ignore("the lookup of the row reports it");
}

// For an operator that takes records one at a time. Loads the rows of the first of them into the
// CPU's cache, if the store is too large for that anyway. Returns the records that are ready.
inline std::span<const RecordView> prefetch_rows(state::KeyValueStore& store,
                                                 std::span<const RecordView> records) {
  constexpr std::size_t kCachedRowsMax = 2048;
  constexpr std::size_t kRecordsMin = 8;
  if (store.entries() <= kCachedRowsMax || records.size() < kRecordsMin) {
    return records;
  }
  records = records.first(std::min(records.size(), kRowsLoadedTogether));
  RowPrefetcher rows(&store, records, RowPrefetcher::kWithValues);
  for (std::size_t i = 0; i < records.size(); ++i) {
    rows.advance();
  }
  return records;
}

}  // namespace weir::internal
