#pragma once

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

}  // namespace weir::internal
