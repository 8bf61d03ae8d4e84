#pragma once

#include "operators/task/store_bounds.h"

#include <weir/operators/internal/exact_time.h>
#include <weir/state/key_value_store.h>

#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace weir::internal {

// The values of each key by exact time (docs/internals/formats/joins.md).
//
// Ownership: borrows its arguments. Threading: confined to the task.
// Bounds:    a sweep passes over the store several times as fast as rows are added, so outdated rows
//            are a fraction of the others. The last value of a key stays until it is deleted.
//            The oldest deletions are queued, and a scan finds the others when they are due.
class ValueHistory {
 public:
  ValueHistory(state::KeyValueStore& store, StoreBounds& bounds) : store_(store), bounds_(bounds) {}

  // Replaces a value of the same time. Null deletes the key from that time on. No time before
  // `horizon` may be looked up afterwards.
  Status put(ByteView key, ExactTime time, NullableBytes value, Timestamp horizon);
  // Removes the rows that were deleted before `horizon`, and some outdated ones. Call it before each
  // commit. It stops early if the store needs one.
  Status expire(Timestamp horizon);
  // The last value at or before `time`, or null. It is valid until the next call.
  Result<NullableBytes> find(ByteView key, ExactTime time);

 private:
  static constexpr std::size_t kPutsPerSweep = 64;
  static constexpr std::size_t kRowsPerSweep = 3 * kPutsPerSweep;
  static constexpr std::size_t kRowsPerLoad = 65'536;
  static constexpr std::size_t kQueuedDeletionsMax = 65'536;

  Status put_deletion(ByteView key, ExactTime time);
  void queue_deletion(Timestamp time, ByteView row_key);
  Status load_deletions(const std::string& from);
  Status sweep(Timestamp horizon);
  Status sweep_key(ByteView prefix, Timestamp horizon);
  Status sweep_rows(state::StoreIterator& rows, std::size_t rows_max, Timestamp horizon,
                    std::string& last);

  state::KeyValueStore& store_;
  StoreBounds& bounds_;
  std::size_t puts_ = 0;
  std::optional<std::string> swept_to_;                    // nullopt before the first sweep
  Timestamp expired_before_ = 0;                           // the horizon of the last expire()
  std::set<std::pair<Timestamp, std::string>> deletions_;  // with the prefixes of their keys
  Timestamp queued_before_ = 0;                            // all earlier deletions are queued
  std::optional<std::string> load_from_;  // while a scan for deletions is under way
  std::string row_key_;
  std::string found_;
};

}  // namespace weir::internal
