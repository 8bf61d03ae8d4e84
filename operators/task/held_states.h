#pragma once

#include "operators/task/held_aggregates.h"
#include "operators/task/store_bounds.h"

#include <weir/operators/internal/key_numbers.h>

#include <cstddef>
#include <vector>

namespace weir::internal {

// The states of a keyed function that stay objects until the next commit: those that are large, and
// those that it has changed before in this commit. Unlike an aggregate, a state may only be read, so
// its row is written only if its bytes have changed.
//
// Bounds:    HeldMemory; a state that does not fit is left to the caller.
// Errors:    the functions throw, and the task fails.
// Ownership: borrows all. Threading: confined to the task.
class HeldStates {
 public:
  // Requires: may_hold_objects().
  HeldStates(const NodeSite& site, AggregateMaker& maker, state::KeyValueStore& rows,
             StoreBounds& bounds)
      : site_(site), maker_(maker), store_(rows), bounds_(bounds), memory_(rows) {}

  // Both return null if the state is not held. Call hold() only after find() has returned null.
  AggregateObject* find(ByteView key);
  AggregateObject* hold(const state::KeyValueStore::Entry& entry);
  // A function has used the object that was returned last.
  void used(Timestamp timestamp, const Flow& flow);
  // Also frees the objects. Call it before each commit.
  void store_all();

 private:
  struct State {
    HeldAggregate object = {};  // has none after it has outgrown the memory
    Timestamp timestamp = kNoTimestamp;
  };

  std::size_t bytes_of(std::size_t encoded_bytes) const;
  void store(std::size_t number);

  NodeSite site_;
  AggregateMaker& maker_;
  state::KeyValueStore& store_;
  StoreBounds& bounds_;
  HeldMemory memory_;
  KeyNumbers numbers_;
  std::vector<State> states_;
  std::size_t current_ = 0;
};

Status put_if_changed(state::KeyValueStore& store, state::KeyValueStore::Entry* entry,
                      NullableBytes value, Timestamp timestamp);

}  // namespace weir::internal
