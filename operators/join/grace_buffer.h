#pragma once

#include <weir/operators/internal/flow.h>
#include <weir/state/key_value_store.h>

#include <functional>
#include <string>

namespace weir::internal {

// Stream records that wait for a grace period, ordered by timestamp, key and arrival.
// Bounds and errors: those of the store.
class GraceBuffer {
 public:
  // The record is `flow.source`.
  using Visitor = std::function<Status(Flow& flow)>;

  // `arrivals` is a persistent counter that starts at -1.
  GraceBuffer(state::KeyValueStore& store, std::int64_t& arrivals)
      : store_(store), arrivals_(arrivals) {}

  Status add(ByteView key, NullableBytes value, const RecordContext& context);
  // Removes and visits the records with timestamps up to and including `until`. It stops if
  // `pauses` returns true; no record up to `until` may be added before the next call.
  Status release(Timestamp until, const Flow& cause, const std::function<bool()>& pauses,
                 const Visitor& visit);
  // kNoTimestamp if the buffer is empty.
  Result<Timestamp> latest_timestamp();
  Result<Timestamp> first_timestamp();
  // No record is older. It is exact after release(), and INT64_MAX if that left none.
  Timestamp earliest_timestamp() const { return earliest_; }

 private:
  state::KeyValueStore& store_;
  std::int64_t& arrivals_;
  Timestamp earliest_ = 0;  // no record is older; scans start here to skip deleted rows
  std::string resume_at_;   // the next row of a paused release
  std::string key_;
  std::string value_;
};

}  // namespace weir::internal
