#include "operators/app/release_pacer.h"

#include "operators/commit/guarantee.h"
#include "operators/plan/plan.h"

#include <weir/operators/app.h>

#include <algorithm>

namespace weir::internal {

void ReleasePacer::observe(std::uint64_t processed, MonotonicTime now) {
  if (now - window_start_ >= kWindow) {
    window_start_ = now;
    processed_before_window_ = processed_;
  }
  processed_ = processed;
  if (processed_ - processed_before_window_ > kRecordsMax) {
    busy_until_ = window_start_ + (2 * kWindow);  // by then, the next window has been counted
  }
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
// topics without a pause.
void ReleasePacer::released(MonotonicTime began, MonotonicTime now) {
  const std::uint64_t records = processed_ - processed_before_window_;
  if (!options_.exempts_trickle || records == 0 || records > kTrickleRecordsMax) {
    rested_at_ = std::max(rested_at_, began - kWindow) + (options_.cost_factor * (now - began));
  }
  released_at_ = now;
}

ReleasePacer::Options release_options(const Plan& plan, const AppOptions& options,
                                      bool is_shared_log) {
  const bool has_stores = !plan.stores.empty();
  const bool awaits_commits =
      has_stores || !plan.repartition_topics.empty() || is_exactly_once(options);
  // A commit empties the record caches, which a chosen interval is meant to fill.
  const bool is_allowed =
      options.early_commit == "auto"
          ? !has_stores || options.commit_interval_ms == AppOptions().commit_interval_ms
          : options.early_commit == "always";
  return {.commits_early = awaits_commits && is_allowed,
          .exempts_trickle = !is_shared_log,
          .cost_factor = is_shared_log ? 5 : 2};
}

}  // namespace weir::internal
