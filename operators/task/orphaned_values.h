#pragma once

#include "operators/task/store_bounds.h"

#include <weir/state/key_value_store.h>

#include <cstddef>
#include <optional>
#include <string>

namespace weir::internal {

// Deletes the values of distinct counts (docs/internals/formats/top.md) whose row is gone.
//
// Ownership: borrows its arguments. Threading: confined to the task.
class OrphanedValues {
 public:
  OrphanedValues(state::KeyValueStore& rows, state::KeyValueStore& values, StoreBounds& bounds)
      : rows_(rows), values_(values), bounds_(bounds) {}

  // Call when the row is deleted.
  Status delete_of(ByteView row_key, Timestamp timestamp);
  // Deletes those that version 0.6 or a crash has left, in one pass over the store. It stops after
  // kRowsPerSweep rows or when the store needs a commit, and the next call continues.
  Status sweep();
  bool has_changes() const { return !values_.scope_empty(); }

 private:
  static constexpr std::size_t kRowsPerSweep = 65'536;

  Result<bool> has_row(ByteView key);

  state::KeyValueStore& rows_;
  state::KeyValueStore& values_;
  StoreBounds& bounds_;
  std::optional<std::string> sweep_from_ = std::string();  // nullopt after the pass
};

}  // namespace weir::internal
