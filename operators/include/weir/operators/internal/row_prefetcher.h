#pragma once

#include <weir/runtime/record.h>
#include <weir/state/key_value_store.h>

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

namespace weir::internal {

// Loads the rows of upcoming records into the CPU cache. A lookup in a large store misses the cache
// up to three times, for the slot, the entry and the value, so each is requested a few records
// after the one that it depends on.
class RowPrefetcher {
 public:
  enum Depth { kEntriesOnly, kWithValues };

  // Without a store it does nothing.
  RowPrefetcher(state::KeyValueStore* store, std::span<const RecordView> records, Depth depth)
      : store_(store),
        records_(records.first(store == nullptr ? 0 : records.size())),
        depth_(depth) {
    while (next_ < 3 * kStep) {
      advance();
    }
  }

  // Call once before each record.
  void advance() {
    const std::size_t at = next_++;
    if (at < records_.size()) {
      hash(at) = state::KeyValueStore::hash(key(at));
      store_->prefetch(hash(at));
    }
    // Before the first record, these differences wrap around and fail the comparison.
    if (const std::size_t i = at - kStep; i < records_.size()) {
      store_->prefetch_entry(hash(i));
    }
    if (const std::size_t i = at - 2 * kStep; depth_ == kWithValues && i < records_.size()) {
      if (const auto* entry = store_->find(key(i), hash(i))) {
        __builtin_prefetch(state::KeyValueStore::value(*entry).view_or_empty().data());
      }
    }
  }

 private:
  static constexpr std::size_t kStep = 8;

  ByteView key(std::size_t i) const { return records_[i].key.view_or_empty(); }
  std::uint64_t& hash(std::size_t i) { return hashes_[i % hashes_.size()]; }

  state::KeyValueStore* store_;
  std::span<const RecordView> records_;
  Depth depth_;
  std::size_t next_ = 0;
  std::array<std::uint64_t, 4 * kStep> hashes_{};
};

}  // namespace weir::internal
