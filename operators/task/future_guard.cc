#include "operators/plan/time_plan.h"
#include "operators/task/refused_timestamp.h"

#include <weir/operators/internal/future_guard.h>
#include <weir/operators/task_time.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <chrono>
#include <utility>

namespace weir::internal {

std::string describe_timed_record(const RecordContext& record) {
  const std::string time = "timestamp=" + event_time_text(record.timestamp);
  return record.topic.empty() ? time
                              : fmt::format("topic={} partition={} offset={} {}", record.topic,
                                            record.partition.value(), record.offset.value(), time);
}

void FutureGuard::set_limit(const Clock& clock, std::int64_t ahead_max_ms) {
  clock_ = &clock;
  ahead_max_ms_ = ahead_max_ms;
  time_max_ = ahead_max_ms == INT64_MAX ? INT64_MAX : kNoTimestamp;
}

bool FutureGuard::exceeds_current_limit(Timestamp time) {
  time_max_ = add_or_max(clock_->now(), ahead_max_ms_);
  return time > time_max_;
}

void FutureGuard::report(const RecordContext& record) {
  std::string described = describe_timed_record(record);
  if (described == uncommitted_) {
    return;  // by the source, or by another operator
  }
  uncommitted_ = std::move(described);
  records_.add(1);
  if (const MonotonicTime now = clock_->monotonic(); now >= next_warning_) {
    next_warning_ = now + std::chrono::minutes(1);
    WEIR_WARN(
        "a record is too far in the future and does not advance event time; check the producer's "
        "clock and time unit, or set weir.timestamp.after.max.ms to drop such records {} "
        "ahead_max_ms={}",
        uncommitted_, ahead_max_ms_);
  }
}

Error FutureGuard::refusal(const RecordContext& record, std::string_view store) const {
  return explain_refused_timestamp(
      Error(Errc::kInvalidTimestamp,
            fmt::format("the changelog of store '{}' accepts timestamps up to {} ms ahead of the "
                        "clock, but a record has {}",
                        store, ahead_max_ms_, describe_timed_record(record))));
}

}  // namespace weir::internal
