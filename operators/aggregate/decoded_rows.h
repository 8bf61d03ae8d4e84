#pragma once

#include "operators/task/held_aggregates.h"
#include "operators/task/store_bounds.h"

#include <weir/operators/internal/key_numbers.h>
#include <weir/operators/internal/row_states.h>

#include <vector>

namespace weir::internal {

// The objects of the rows that an aggregation changes more than once between two commits. The entry
// of such a row has the right timestamp, but its value is behind until store() or store_all().
//
// Bounds:    HeldMemory; a row that does not fit is left to the caller.
// Errors:    the functions throw, and the task fails.
// Ownership: borrows all. Threading: confined to the task.
class DecodedRows {
 public:
  using Entry = state::KeyValueStore::Entry;

  // `states` may be null. Requires: may_hold_objects().
  DecodedRows(const NodeSite& site, AggregateMaker& maker, state::KeyValueStore& rows,
              RowStates* states, StoreBounds& bounds)
      : site_(site), maker_(maker), store_(rows), states_(states), bounds_(bounds), memory_(rows) {}

  // Adds the node's current record to the row. Returns false if the caller must do that.
  bool add(Entry* entry, Timestamp timestamp, const Flow& flow);
  // Call before reading the value of an entry.
  void store(const Entry& entry);
  // Also frees the objects. Call it before each commit.
  void store_all();

 private:
  static constexpr std::size_t kUpdatesBetweenMoves = 256;  // see RowStates::moves_values()

  struct Row {
    Entry* entry = nullptr;
    HeldAggregate aggregate = {};  // has no object if the row was deleted or did not fit
    std::size_t updates = 0;       // that the entry lacks
  };

  HeldRow held_row(const Entry& entry) const;
  std::size_t number_of(const Entry& entry);
  std::size_t bytes_of(std::size_t encoded_bytes) const;
  bool decode(Entry* entry, std::size_t number);
  void write(Row& row);
  void release(Row& row);
  void warn_of_growth(const Entry& entry, std::size_t new_size, std::size_t updates);

  NodeSite site_;
  AggregateMaker& maker_;
  state::KeyValueStore& store_;
  RowStates* states_;
  StoreBounds& bounds_;
  HeldMemory memory_;
  KeyNumbers numbers_;  // the tags are the addresses of the entries
  std::vector<Row> rows_;
  std::size_t large_appends_ = 0;
};

}  // namespace weir::internal
