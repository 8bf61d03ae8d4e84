#include <weir/runtime/release_pacer.h>

#include <algorithm>
#include <utility>

namespace weir::internal {

void ReleasePacer::observe(std::uint64_t processed, MonotonicTime now) {
  if (now - window_start_ >= kWindow) {
    window_start_ = now;
    processed_before_window_ = processed_;
  }
  processed_ = processed;
  const std::uint64_t records = processed_ - processed_before_window_;
  const MonotonicTime recounted_at = window_start_ + (2 * kWindow);  // the end of the next window
  busy_until_ = records > kRecordsMax ? recounted_at : busy_until_;
  trickle_from_ = records > kTrickleRecordsMax ? recounted_at : trickle_from_;
}

ReleasePacer::Step ReleasePacer::next(const PendingOutput& output, MonotonicTime now) const {
  const auto until = [&](MonotonicTime time) {
    return Duration(std::max({time, rested_at_, now}) - now);
  };
  Step step;
  if (output.is_caught_up && output.is_buffered) {
    step = {Action::kFlush, until(std::min(busy_until_, released_at_ + kWindow))};
  }
  if (output.is_caught_up && output.has_work && options_.commits_early &&
      until(busy_until_) <= step.wait) {
    step = {Action::kCommit, until(busy_until_)};
  }
  return step;
}

// Idle time of up to one window counts as credit, so that a record can cross several repartition
// topics without a pause. The results of a trickle are not delayed because the log is slow.
void ReleasePacer::released(MonotonicTime began, MonotonicTime now) {
  const bool has_records = std::exchange(processed_before_release_, processed_) != processed_;
  Duration cost = Duration::zero();
  if (!has_records || !is_trickle(began)) {
    cost = (options_.is_shared_log ? 5 : 2) * (now - began);
  }
  if (options_.is_shared_log) {
    cost = std::max(cost, kSharedSpacing);
  }
  rested_at_ = std::max(rested_at_, began - kWindow) + cost;
  released_at_ = now;
}

}  // namespace weir::internal
