#pragma once

#include <weir/state/key_value_store.h>

#include <cstddef>
#include <cstdint>
#include <span>

// Messages about values that have grown large. They name the key, because it is the only cause.

namespace weir::state {

inline constexpr std::size_t kLargeValueBytes = 16U << 10U;

// Call before a large value is written. Counts it in `appends` if it adds only a little to the
// previous value, and warns after 100 such writes and after each tenfold of that.
void note_large_write(const StoreOptions& store, const KeyValueStore::Entry& entry,
                      std::size_t new_size, std::uint64_t& appends);

// `entries` were being sent.
Error explain_changelog_error(const StoreOptions& store, Error error,
                              std::span<KeyValueStore::Entry* const> entries);

}  // namespace weir::state
