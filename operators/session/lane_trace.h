#pragma once

#include "operators/task/trace_cause.h"

#include <algorithm>
#include <atomic>
#include <utility>

namespace weir::internal {

// Tells a KeyTracer how the attempts of lanes change their state. Threading: thread-safe.
class LaneTrace {
 public:
  // Borrows `tracer`.
  LaneTrace(KeyTracer& tracer, TracedRows rows) : tracer_(tracer), rows_(std::move(rows)) {}

  static TraceCause cause_of(const TopicPartition& partition, const RecordView& record) {
    return cause_of_record({partition, record.offset, record.timestamp}, record.headers);
  }

  void changed(TraceCause cause, ByteView session, NullableBytes before,
               NullableBytes after) const {
    if (tracer_.selects(rows_, session)) {
      // The attempts of a session follow each other, whatever the timestamps of their records.
      moment_ = cause.moment = std::max(cause.moment, moment_.load());
      tracer_.add({rows_, cause, session, before, after});
    }
  }

 private:
  KeyTracer& tracer_;
  const TracedRows rows_;
  mutable std::atomic<Timestamp> moment_{kNoTimestamp};  // of the last change
};

}  // namespace weir::internal
