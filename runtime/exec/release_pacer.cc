#include <weir/runtime/release_pacer.h>

#include <algorithm>

namespace weir::internal {

Duration ReleasePacer::cost_of_records() const {
  return kCostPerRecordMax * static_cast<Duration::rep>(processed_ - processed_before_);
}

bool ReleasePacer::is_trickle(MonotonicTime now) const {
  return options_.is_unlimited || (rested_at_ <= now && cost_of_records() <= kCreditMax);
}

ReleasePacer::Step ReleasePacer::next(const PendingOutput& output, MonotonicTime now) const {
  const bool commits = output.has_work && options_.commits_early;
  if (!output.is_caught_up || (!commits && !output.is_buffered)) {
    return {};
  }
  return {commits ? Action::kCommit : Action::kFlush, std::max(rested_at_, now) - now};
}

// A release without records is that of a punctuator, which may write any number of results.
void ReleasePacer::released(MonotonicTime began, MonotonicTime now) {
  Duration cost = kCostFactor * (now - began);
  if (processed_ != processed_before_) {
    cost = std::min(cost, cost_of_records());
  }
  if (options_.is_shared_log) {
    cost = std::max(cost, kSharedSpacing);
  }
  rested_at_ = options_.is_unlimited ? now : std::max(rested_at_, began - kCreditMax) + cost;
  committed();
}

}  // namespace weir::internal
