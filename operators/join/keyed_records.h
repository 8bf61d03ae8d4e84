#pragma once

#include "operators/join/unmatched_records.h"

#include <weir/operators/internal/exact_time.h>
#include <weir/state/key_value_store.h>

#include <array>
#include <cstdint>
#include <optional>
#include <string>

namespace weir::internal {

// The stored records of both sides of a join, as one queue per key and side. Every access is a hash
// lookup: one store has the extent of a key's queues, the other a row per record
// (docs/internals/formats/joins.md).
//
// Ownership: borrows the stores. Threading: confined to the task.
class KeyedRecords {
 public:
  struct Row {
    Timestamp timestamp = 0;
    Timestamp end = 0;  // the last time at which it is valid
    ByteView value;     // valid until the next write
    // The fractions of both times.
    std::int32_t nanos = 0;
    std::int32_t end_nanos = ExactTime::kNanosMax;
  };

  KeyedRecords(state::KeyValueStore& keys, state::KeyValueStore& rows) : keys_(keys), rows_(rows) {}

  // The other functions work on this key, which must stay valid.
  Status select(ByteView key);
  std::uint32_t size(JoinSide side) const { return queues_[side].size; }
  Result<Row> get(JoinSide side, std::uint32_t position);
  Status push_back(JoinSide side, const Row& row);
  // The front record takes the place of the erased one.
  Status erase(JoinSide side, std::uint32_t position);
  // Erases the front records that end before `horizon`, a bounded number of them. Returns the
  // new front record, if there is one.
  Result<std::optional<Row>> erase_front(JoinSide side, Timestamp horizon);

 private:
  static constexpr std::uint32_t kEraseBatch = 16;
  static constexpr Timestamp kHasFractions = INT64_MIN;  // in the place of the end

  struct Queue {
    std::uint32_t first = 0;  // wraps around
    std::uint32_t size = 0;
  };

  ByteView row_key(JoinSide side, std::uint32_t position);
  void prefetch_front(JoinSide side);
  Status write(JoinSide side, std::uint32_t position, const Row& row);
  Status write_queues(Timestamp timestamp);

  state::KeyValueStore& keys_;
  state::KeyValueStore& rows_;
  ByteView key_;
  std::array<Queue, 2> queues_{};
  std::string row_key_;
  std::string value_;
};

}  // namespace weir::internal
