#pragma once

#include "state/store/entries.h"

#include <weir/state/key_value_store.h>

#include <atomic>
#include <cstdint>
#include <span>
#include <vector>

namespace weir::state {

// The resident entries in key order: sorted runs of geometrically falling length, so that a scan
// after n new keys costs O(n log n) for those alone, and a key is merged O(log n) times in all.
//
// Threading: guarded by the store's latch. Bounds: 24 bytes an entry.
class OrderedIndex {
 public:
  using Entry = KeyValueStore::Entry;

  // Nothing is kept before the first scan. Needs no latch.
  bool active() const { return active_.load(std::memory_order_relaxed); }
  // Starts keeping: forgets what it knew, the caller adds every entry.
  void activate();
  void add(Entry* entry) { fresh_.push_back(entry); }
  // Forgets entries that are not live any more. Must run before their places are used again.
  void purge();
  void clear();
  // Takes in what was added; cursors must seek again when version() changed.
  void settle();
  std::uint64_t version() const { return version_; }

  // Walks all runs at once. Invalid after a change of version().
  class Cursor {
   public:
    // Moves to the first entry of `range` in its direction.
    void seek(const OrderedIndex& index, const KeyRange& range);
    Entry* entry() const { return best_ < rests_.size() ? head(best_).entry : nullptr; }
    void next();

   private:
    friend class OrderedIndex;
    struct Item {
      KeyPrefix prefix;
      Entry* entry = nullptr;
    };
    const Item& head(std::size_t run) const {
      return reverse_ ? rests_[run].back() : rests_[run].front();
    }
    void choose();
    std::vector<std::span<const Item>> rests_;  // the unvisited items of each run; none is empty
    bool reverse_ = false;
    std::size_t best_ = 0;
  };

 private:
  using Item = Cursor::Item;
  static Item item_of(Entry* entry);
  static bool before(const Item& a, const Item& b);

  std::atomic<bool> active_{false};
  std::uint64_t version_ = 0;
  std::vector<std::vector<Item>> runs_;
  std::vector<Entry*> fresh_;
};

}  // namespace weir::state
