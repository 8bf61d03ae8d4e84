#pragma once

#include <weir/runtime/endian.h>
#include <weir/state/key_value_store.h>

#include <utility>
#include <vector>

// Walks over the entries of a store in an order that is not theirs in memory.

namespace weir::state {

// Called with each i in turn: the entry that comes some turns later is on its way into the cache.
inline void prefetch_behind(const std::vector<KeyValueStore::Entry*>& entries, std::size_t i) {
  constexpr std::size_t kAhead = 8;
  if (i + kAhead < entries.size()) {
    __builtin_prefetch(entries[i + kAhead], 1);
  }
}

// The first 16 bytes of a key, in byte order: most comparisons end here, without the entry. The
// rows of a window have the first 8 in common.
using KeyPrefix = std::pair<std::uint64_t, std::uint64_t>;
inline KeyPrefix key_prefix(ByteView key) {
  char bytes[16] = {};
  key.copy(bytes, sizeof(bytes));
  return {load_be<std::uint64_t>(bytes), load_be<std::uint64_t>(bytes + 8)};
}

}  // namespace weir::state
