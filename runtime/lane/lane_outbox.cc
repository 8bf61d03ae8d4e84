#include "runtime/lane/lane_outbox.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <iterator>

namespace weir::internal {

void LaneOutbox::add_report(ShardReport& report, std::vector<std::vector<Delivery>>& spare) {
  const MutexLock lock(mutex_);
  if (!report.throttled.empty() || report.stop.has_value()) {
    unannounced_ = Urgency::kInterruptPoll;
  } else if (contents_.empty()) {
    unannounced_ = Urgency::kNextPoll;
  }
  contents_.reports.push_back(std::exchange(report, {}));
  if (!spare_reports_.empty()) {
    report = std::move(spare_reports_.back());
    spare_reports_.pop_back();
  }
  std::ranges::move(spare, std::back_inserter(contents_.spare));
  spare.clear();
}

void LaneOutbox::add_flushes(std::uint32_t count, Status result) {
  const MutexLock lock(mutex_);
  if (contents_.empty()) {
    unannounced_ = Urgency::kNextPoll;
  }
  contents_.flushes += count;
  if (!result.ok()) {
    contents_.flush_error = std::move(result);
  }
}

void LaneOutbox::announce() {
  if (const Urgency urgency = unannounced_.exchange(Urgency::kIdle); urgency != Urgency::kIdle) {
    notify_(urgency);
  }
}

void LaneOutbox::take(Contents& contents) {
  contents.spare.clear();
  contents.flushes = 0;
  contents.flush_error = {};
  {
    const MutexLock lock(mutex_);
    for (ShardReport& report : contents.reports) {
      if (spare_reports_.size() < kSpareReportsMax) {
        report.clear();
        spare_reports_.push_back(std::move(report));
      }
    }
    contents.reports.clear();
    std::swap(contents, contents_);
  }
  // Logged here, because the lanes report under the scheduler's lock.
  for (const ShardReport& report : contents.reports) {
    for (const std::string& warning : report.warnings) {
      WEIR_WARN("{}", warning);
    }
  }
}

}  // namespace weir::internal
