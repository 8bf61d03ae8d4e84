#pragma once

#include "log/storage/partition/producer_state.h"

namespace weir::log {

// Returns the header for ProducerState::add(). A producer expires by the timestamp of its last
// batch, so one that loads history would be forgotten while it runs, and its retries stored twice.
// Such a batch counts as written `now`. Others keep their timestamp, as in Kafka's snapshots.
inline BatchHeader dated_for_expiry(BatchHeader header, Timestamp now,
                                    const ProducerState::Limits& limits) {
  // A duplicate is answered with the log append time, which must therefore stay.
  if (header.timestamp_type() != TimestampType::kLogAppendTime &&
      header.max_timestamp < now - (limits.expiration_ms / 10)) {
    header.max_timestamp = now;
  }
  return header;
}

}  // namespace weir::log
