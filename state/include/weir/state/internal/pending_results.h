#pragma once

#include <weir/state/internal/store_entry.h>

#include <vector>

/// @file
/// Internal: the record cache of a store.

/// @cond INTERNAL
namespace weir::state::internal {

// The entries whose results wait to be emitted, in the order of their last change.
//
// Threading: confined to the store's thread.
class PendingResults {
 public:
  // Returns true if the entry was not pending before.
  bool mark(StoreEntry* entry) {
    if (sequence_ == UINT32_MAX) [[unlikely]] {
      renumber();
    }
    entry->last_change = ++sequence_;
    if ((entry->flags & StoreEntry::kPending) != 0) {
      return false;
    }
    entry->flags |= StoreEntry::kPending;
    entries_.push_back(entry);
    bytes_ += sizeof(StoreEntry) + entry->key_view().size() + entry->latest_value().size();
    return true;
  }
  std::vector<StoreEntry*> take();
  void forget();

  std::size_t size() const { return entries_.size(); }
  bool empty() const { return entries_.empty(); }
  std::size_t bytes() const { return bytes_; }

 private:
  void renumber();

  std::vector<StoreEntry*> entries_;
  std::size_t bytes_ = 0;
  std::uint32_t sequence_ = 0;
};

}  // namespace weir::state::internal
/// @endcond
