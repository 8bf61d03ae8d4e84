#pragma once

#include "operators/task/store_bounds.h"

#include <weir/operators/internal/exact_time.h>
#include <weir/state/key_value_store.h>

#include <cstddef>
#include <optional>
#include <string>

namespace weir::internal {

// The values of each key by exact time (docs/internals/formats/joins.md).
//
// Ownership: borrows its arguments. Threading: confined to the task.
// Bounds:    a sweep passes over the store several times as fast as rows are added, so outdated rows
//            are a fraction of the others. The last value of a key stays.
class ValueHistory {
 public:
  ValueHistory(state::KeyValueStore& store, StoreBounds& bounds) : store_(store), bounds_(bounds) {}

  // Replaces a value of the same time. No time before `horizon` may be looked up afterwards.
  Status put(ByteView key, ExactTime time, ByteView value, Timestamp horizon);
  // The last value at or before `time`, or null. It is valid until the next call.
  Result<NullableBytes> find(ByteView key, ExactTime time);

 private:
  static constexpr std::size_t kPutsPerSweep = 64;
  static constexpr std::size_t kRowsPerSweep = 3 * kPutsPerSweep;

  Status sweep(Timestamp horizon);

  state::KeyValueStore& store_;
  StoreBounds& bounds_;
  std::size_t puts_ = 0;
  std::optional<std::string> swept_to_;  // nullopt before the first sweep
  std::string row_key_;
  std::string found_;
};

}  // namespace weir::internal
