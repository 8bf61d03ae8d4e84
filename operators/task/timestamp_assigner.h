#pragma once

#include "operators/task/input_fractions.h"

#include <weir/operators/internal/flow.h>
#include <weir/runtime/clock.h>

#include <cstdint>
#include <deque>
#include <exception>
#include <span>
#include <vector>

namespace weir::internal {

// Sets the event time of the records of one input partition before they are queued. A record whose
// extractor fails or whose time is too far in the future keeps its place in the queue without
// advancing time. When its turn comes, it is refused, or processed with its own timestamp. The
// records of a table that loads first are queued at time 0, so that they precede all others.
//
// Threading: confined to the task. Bounds: at most one substitution per queued record.
class TimestampAssigner {
 public:
  struct Options {
    std::int64_t refused_ahead_ms = -1;         // weir.timestamp.after.max.ms; negative: no limit
    std::int64_t untimed_ahead_ms = INT64_MAX;  // see FutureGuard
    bool loads_first = false;
    // The extractor fails for times that look like another unit, until a record has had a usual one.
    bool checks_unit = false;
  };

  // Borrows `extractor`, which is null if records keep their timestamps.
  TimestampAssigner(SourceEntry* extractor, const Options& options, Timestamp partition_time);

  bool has_extractor() const { return extractor_ != nullptr; }
  // `context` names the topic and partition. Returns the number of records before the first one
  // that meets a serde outage, which is then stored in `outage`.
  std::size_t assign(std::span<RecordView> records, RecordContext context, const Clock& clock,
                     InputFractions& fractions, Status& outage);
  // The queued records were discarded.
  void forget_records();
  // The number of records before the first one that is queued with a substitute time.
  std::size_t accepted(std::span<const RecordView> records) const;
  // Of the next record, even if it has a substitute.
  Timestamp own_time(const RecordView& record) const;
  // If accepted() returned 0: copies of the next records with their own timestamps, valid until the
  // next call. Empty if the first record is refused.
  std::span<const RecordView> untimed(std::span<const RecordView> records);
  // The first `count` of those were processed.
  void take_untimed(std::size_t count);
  // Reports the record for which untimed() returned nothing. Throws as TaskContext::function_threw().
  void refuse(RecordView record, const NodeSite& site, Flow flow);

 private:
  struct Substitution {
    Offset offset;
    Timestamp original = kNoTimestamp;
    Timestamp extracted = kNoTimestamp;
    std::exception_ptr exception;  // null: too far in the future
    bool is_refused = true;
  };

  void check_unit(Timestamp extracted, Timestamp of_record);

  SourceEntry* extractor_;
  Options options_;
  Timestamp partition_time_;
  bool is_unit_open_;
  std::deque<Substitution> substitutions_;
  std::vector<RecordView> untimed_;
};

}  // namespace weir::internal
