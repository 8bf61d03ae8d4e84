#pragma once

#include <weir/operators/internal/flow.h>
#include <weir/runtime/clock.h>

#include <cstdint>
#include <deque>
#include <exception>
#include <span>

namespace weir::internal {

// Sets the event time of the records of one input partition before they are queued. A record whose
// extractor fails or whose time is too far in the future keeps its place in the queue without
// advancing time, and is refused when its turn comes.
//
// Threading: confined to the task. Bounds: at most one refusal per queued record.
class TimestampAssigner {
 public:
  // Borrows `extractor`, which is null if records keep their timestamps. `future_max_ms` < 0: no
  // limit.
  TimestampAssigner(SourceEntry* extractor, std::int64_t future_max_ms, Timestamp partition_time);

  bool has_extractor() const { return extractor_ != nullptr; }
  // `context` names the topic and partition. Returns the number of records before the first one
  // that meets a serde outage, which is then stored in `outage`.
  std::size_t assign(std::span<RecordView> records, RecordContext context, const Clock& clock,
                     Status& outage);
  // The queued records were discarded.
  void forget_records();
  // The number of records before the first refused one.
  std::size_t accepted(std::span<const RecordView> records) const;
  // Reports the record for which accepted() returned 0. Throws as TaskContext::function_threw().
  void refuse(RecordView record, const NodeSite& site, Flow flow);

 private:
  struct Refusal {
    Offset offset;
    Timestamp original = kNoTimestamp;
    Timestamp extracted = kNoTimestamp;
    std::exception_ptr exception;  // null: too far in the future
  };

  SourceEntry* extractor_;
  std::int64_t future_max_ms_;
  Timestamp partition_time_;
  std::deque<Refusal> refusals_;
};

}  // namespace weir::internal
