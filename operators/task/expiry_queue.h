#pragma once

#include <weir/operators/internal/buffer_share.h>
#include <weir/state/key_value_store.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

namespace weir::internal {

// Finds the rows of a key-value store in the order of their timestamps. It keeps no durable state:
// the first pop() scans the store.
//
// Threading: confined to the store's thread.
// Bounds:    only the oldest keys are queued, up to `bytes_max` or its part of the memory budget.
//            The store is scanned again when the others are due.
class ExpiryQueue {
 public:
  using Entry = state::KeyValueStore::Entry;
  static constexpr std::size_t kBytesMax = 128U << 20U;

  explicit ExpiryQueue(state::KeyValueStore& store, std::size_t bytes_max = kBytesMax)
      : store_(store), share_(bytes_max) {}

  // Call for each write of a value.
  void written(ByteView key, Timestamp timestamp);
  // No row is older than this.
  Timestamp oldest() const;
  // The oldest row with a timestamp of at most `limit`, or null. The caller must delete it.
  // Requires: limit < INT64_MAX.
  Result<Entry*> pop(Timestamp limit);

 private:
  struct KeyHash {
    using is_transparent = void;  // NOLINT(readability-identifier-naming)
    std::size_t operator()(ByteView key) const { return state::KeyValueStore::hash(key); }
  };
  using Item = std::pair<Timestamp, ByteView>;  // borrows from queued_

  std::string remove(Item item);
  Status scan();
  Result<std::optional<Timestamp>> timestamp_of(ByteView key);

  state::KeyValueStore& store_;
  BufferShare share_;
  std::size_t bytes_ = 0;
  // A row may have been updated to a later time than the one at which it is queued.
  std::unordered_map<std::string, Timestamp, KeyHash, std::equal_to<>> queued_;
  std::set<Item> order_;
  Timestamp complete_before_ = INT64_MIN;  // all older rows are queued
};

}  // namespace weir::internal
