#pragma once

#include "operators/task/release_pauses.h"
#include "operators/window/buffered_update.h"

#include <weir/state/key_value_store.h>

#include <cstddef>
#include <set>
#include <string>
#include <utility>

namespace weir::internal {

// The latest update of each key, ordered by buffer time and key. The updates are rows of a store
// and may spill to disk; only the order is always in memory.
//
// A delete occupies the store's memory until the next commit, and any number of updates may be due
// at once. Their rows are therefore deleted gradually, and load() recognizes those that remain.
//
// Errors: those of the store, kCorrupt. Threading: confined to the task.
class SuppressBuffer {
 public:
  // `initial_bytes` are counted for an update that has no forwarded value.
  SuppressBuffer(state::KeyValueStore& store, Release& release, std::size_t initial_bytes);

  // Rows with a buffer time up to `released_through` have been taken already, except for those
  // from the cursor of a paused release on.
  Status load(Timestamp released_through);
  // A key that is buffered already keeps its buffer time and forwarded value.
  Status put(ByteView key, BufferedUpdate update);

  // Whether the key has a row with a buffer time up to `released_through`.
  Result<bool> is_due(ByteView key, Timestamp released_through);
  // Pauses release() before the first update, if that is possible. Requires: size() > 0.
  bool pause(const Flow& cause);
  Release& release() { return release_; }

  struct Taken {
    std::string key;
    BufferedUpdate update;  // valid until the next call
  };
  // Requires: size() > 0.
  Result<Taken> take_first(Timestamp released_through);
  // Deletes the rows of taken updates while the store has room.
  Status delete_taken();

  std::size_t size() const { return order_.size(); }
  std::size_t bytes() const { return bytes_; }
  Timestamp first_time() const { return order_.begin()->first; }
  Timestamp last_time() const { return order_.rbegin()->first; }
  const state::KeyValueStore& store() const { return store_; }

 private:
  Status read_row(ByteView key);
  std::size_t size_of(const BufferedUpdate& update) const {
    return update.payload_bytes() + (update.forwarded_value.is_null() ? initial_bytes_ : 0);
  }

  state::KeyValueStore& store_;
  Release& release_;
  std::size_t initial_bytes_;
  std::set<std::pair<Timestamp, std::string>> order_;
  std::set<std::string, std::less<>> taken_;  // keys whose rows are still in the store
  std::size_t bytes_ = 0;
  Headers changelog_headers_;
  Headers headers_;
  std::string row_;
};

}  // namespace weir::internal
