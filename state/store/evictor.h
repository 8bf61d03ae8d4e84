#pragma once

#include "state/store/store_memory.h"

#include <weir/state/key_value_store.h>

namespace weir::state {

// Keeps a store within its part of the memory budget and its own limit: evicts rows, asks for
// commits and forces checkpoints.
//
// Threading: confined to the store's thread.
class Evictor {
 public:
  using Entry = internal::StoreEntry;

  explicit Evictor(KeyValueStore& store);

  // The entries of the commit scope in the order of their first change. None can be evicted.
  static std::span<Entry* const> pinned(const KeyValueStore& store) { return store.scope_; }

  std::size_t allowance() const { return allowance_; }
  std::size_t renew_at() const { return renew_at_; }
  std::size_t spill_bytes() const { return spill_bytes_; }
  // KeyValueStore::bytes_used(), with the lists and filters that only the budget counts.
  std::size_t resident_bytes() const;
  // Whether the store would exceed `eighths` of one of its limits with `more` bytes.
  bool is_above(std::size_t eighths, std::size_t more = 0) const;
  std::size_t refuse_above() const;
  Error no_space() const;

  void renew_lease();
  void limit_spill();
  Status room_for(std::size_t bytes);
  void evict(std::size_t eighths = 7);
  // Call it after each commit scope.
  void on_scope_closed();
  void yield_memory();
  void on_entries_moved() { clock_hand_ = 0; }

 private:
  bool is_evictable(const Entry& entry) const;
  void relieve();

  KeyValueStore& store_;
  const StoreOptions& options_;
  MemoryLease lease_;
  std::size_t allowance_ = 0;
  std::size_t renew_at_ = 0;
  std::size_t spill_bytes_ = 0;
  std::uint64_t uses_before_scope_ = 0;
  std::uint32_t clock_hand_ = 0;
};

}  // namespace weir::state
