#pragma once

#include "operators/task/release_pauses.h"

#include <weir/operators/internal/flow.h>
#include <weir/state/key_value_store.h>

#include <functional>
#include <string>

namespace weir::internal {

// The record key in the key of a row without its time and its sequence number.
ByteView without_buffer_rank(ByteView key);

// Stream records that wait for a grace period, ordered by timestamp, rank, key and arrival. A record
// of rank 0 is due at its timestamp. Any other is due a millisecond later, because until then one
// with a lower rank can arrive.
// Bounds and errors: those of the store.
class GraceBuffer {
 public:
  // The record is `flow.source`.
  using Visitor = std::function<Status(Flow& flow)>;

  // `arrivals` is a persistent counter that starts at -1.
  GraceBuffer(state::KeyValueStore& store, std::int64_t& arrivals)
      : store_(store), arrivals_(arrivals) {}

  enum class Rank : std::uint8_t {
    kNone,           // 0; the fraction of a millisecond is not kept
    kFraction,       // by that fraction
    kAfterFraction,  // likewise, but never 0
  };
  Status add(ByteView key, NullableBytes value, const RecordContext& context, Rank by);
  // Removes and visits the records that are due at `until`. It stops if
  // `release` pauses; no record up to `until` may be added before the next call.
  Status release(Timestamp until, const Flow& cause, Release& release, const Visitor& visit);
  // When the last and the first record are due; kNoTimestamp if the buffer is empty.
  Result<Timestamp> latest_due();
  Result<Timestamp> first_due();
  // No record is due earlier. It is exact after release(), and INT64_MAX if that left none.
  Timestamp earliest_due() const { return earliest_; }

 private:
  state::KeyValueStore& store_;
  std::int64_t& arrivals_;
  Timestamp earliest_ = 0;  // scans start here to skip deleted rows
  std::string resume_at_;   // the next row of a paused release
  std::string key_;
  std::string value_;
};

}  // namespace weir::internal
