#include "state/store/entries.h"
#include "state/store/radix_sort.h"

#include <weir/state/internal/pending_results.h>

#include <algorithm>

namespace weir::state::internal {

std::vector<StoreEntry*> PendingResults::take() {
  // Sorted beside the entries, which are all over memory.
  std::vector<std::pair<std::uint32_t, StoreEntry*>> order;
  order.reserve(entries_.size());
  for (std::size_t i = 0; i < entries_.size(); ++i) {
    prefetch_behind(entries_, i);
    entries_[i]->clear_flag(StoreEntry::kPending);
    order.emplace_back(entries_[i]->last_change, entries_[i]);
  }
  radix_sort(order, [](const auto& item) { return item.first; });
  std::vector<StoreEntry*> ordered(order.size());
  std::ranges::transform(order, ordered.begin(), [](const auto& item) { return item.second; });
  entries_.clear();
  forget();
  return ordered;
}

void PendingResults::forget() {
  for (StoreEntry* entry : entries_) {
    entry->clear_flag(StoreEntry::kPending);
  }
  entries_.clear();
  bytes_ = 0;
  sequence_ = 0;
}

void PendingResults::renumber() {
  std::ranges::sort(entries_, {}, &StoreEntry::last_change);
  sequence_ = 0;
  for (StoreEntry* entry : entries_) {
    entry->last_change = ++sequence_;
  }
}

}  // namespace weir::state::internal
