#include "operators/task/timestamp_assigner.h"

#include "operators/plan/time_plan.h"

#include <weir/operators/internal/time_unit.h>
#include <weir/operators/internal/traits.h>

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

TimestampAssigner::TimestampAssigner(SourceEntry* extractor, const Options& options,
                                     Timestamp partition_time)
    : extractor_(extractor),
      options_(options),
      partition_time_(partition_time),
      is_unit_open_(options.checks_unit && !options.loads_first && partition_time <= 0) {}

// A record whose own timestamp is small too has been given these times on purpose. Finer units are
// in the future, and so are left to the FutureGuard.
void TimestampAssigner::check_unit(Timestamp extracted, Timestamp of_record) {
  if (!is_unit_open_ || extracted <= 0) [[likely]] {
    return;
  }
  constexpr Timestamp kYear2000 = 946'684'800'000;
  const std::string_view unit = likely_time_unit(extracted, extracted);
  if (!unit.empty() && extracted < kYear2000 && of_record >= kYear2000) {
    throw_returned(
        Error(Errc::kInvalidTimestamp,
              fmt::format(
                  "the event times start at {} milliseconds after 1970, and look like {}; declare "
                  "the member as std::chrono::sys_seconds or another sys_time, or confirm the "
                  "unit with weir.timestamp.unit=ms",
                  extracted, unit)));
  }
  is_unit_open_ = false;
}

std::size_t TimestampAssigner::assign(std::span<RecordView> records, RecordContext context,
                                      const Clock& clock, InputFractions& fractions,
                                      Status& outage) {
  const Timestamp now = clock.now();
  const Timestamp accepted_max =
      options_.refused_ahead_ms < 0 ? INT64_MAX : add_or_max(now, options_.refused_ahead_ms);
  const Timestamp timed_max = std::min(accepted_max, add_or_max(now, options_.untimed_ahead_ms));
  if (extractor_ == nullptr && timed_max == INT64_MAX && !options_.loads_first) {
    return records.size();
  }
  for (RecordView& record : records) {
    const Timestamp neutral = options_.loads_first ? 0 : std::max<Timestamp>(partition_time_, 0);
    Timestamp time = record.timestamp;
    std::exception_ptr exception;
    if (extractor_ != nullptr) {
      context.timestamp = record.timestamp;
      context.headers = record.headers;
      context.offset = record.offset;
      context.stream_time = partition_time_;
      try {
        ExactTime extracted{neutral};
        if (Status read = extractor_->extract_time(record, context, extracted); !read.ok()) {
          outage = std::move(read);
          return static_cast<std::size_t>(&record - records.data());
        }
        time = extracted.timestamp;
        check_unit(time, record.timestamp);
        fractions.add(record.offset, extracted);
      } catch (...) {
        exception = std::current_exception();
      }
    }
    if (exception != nullptr || time > timed_max || options_.loads_first) {
      const bool is_refused = exception != nullptr || time > accepted_max;
      substitutions_.push_back(
          {record.offset, record.timestamp, time, std::move(exception), is_refused});
      time = neutral;
    }
    record.timestamp = time;
    partition_time_ = std::max(partition_time_, time);
  }
  return records.size();
}

void TimestampAssigner::forget_records() {
  substitutions_.clear();
  if (extractor_ != nullptr) {
    extractor_->forget_records();
  }
}

std::size_t TimestampAssigner::accepted(std::span<const RecordView> records) const {
  if (substitutions_.empty()) {
    return records.size();
  }
  return static_cast<std::size_t>(
      std::ranges::find(records, substitutions_.front().offset, &RecordView::offset) -
      records.begin());
}

Timestamp TimestampAssigner::own_time(const RecordView& record) const {
  if (accepted({&record, 1}) > 0) {
    return record.timestamp;
  }
  const Substitution& substitution = substitutions_.front();
  return substitution.exception == nullptr ? substitution.extracted : substitution.original;
}

// A record in the future is processed alone, because the task may have to commit after it.
std::span<const RecordView> TimestampAssigner::untimed(std::span<const RecordView> records) {
  untimed_.clear();
  for (const RecordView& record : records.first(options_.loads_first ? records.size() : 1)) {
    const Substitution& substitution = substitutions_[untimed_.size()];
    if (substitution.is_refused) {
      break;
    }
    untimed_.push_back(record);
    untimed_.back().timestamp = std::max<Timestamp>(substitution.extracted, 0);
  }
  return untimed_;
}

void TimestampAssigner::take_untimed(std::size_t count) {
  substitutions_.erase(substitutions_.begin(),
                       substitutions_.begin() + static_cast<std::ptrdiff_t>(count));
}

void TimestampAssigner::refuse(RecordView record, const NodeSite& site, Flow flow) {
  const Substitution refusal = std::move(substitutions_.front());
  substitutions_.pop_front();
  record.timestamp = refusal.original;
  begin_record(record, flow);
  if (refusal.exception != nullptr) {
    site.guard(flow, [&] { std::rethrow_exception(refusal.exception); });
    return;
  }
  site.task.divert(DropReason::kFutureTimestamp,
                   Error(Errc::kInvalidTimestamp,
                         fmt::format("timestamp {} is more than weir.timestamp.after.max.ms={} "
                                     "ahead of the clock; check the producer's clock and time unit",
                                     refusal.extracted, options_.refused_ahead_ms)),
                   flow, site.name);
}

}  // namespace weir::internal
