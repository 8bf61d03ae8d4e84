#include "operators/session/session_stalls.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <vector>

namespace weir::internal {
namespace {

// Restores and commits take their time; this long none does.
constexpr Duration kPollSilenceMax = std::chrono::seconds(30);
// A commit that has failed and was not repeated within this time is no longer needed.
constexpr Duration kCommitRetryTime = std::chrono::seconds(5);
// A longer lease counts as renewed, because an endless one never is.
constexpr Duration kWatchedLeaseMax = std::chrono::hours(1);
constexpr const char* kStartingCause = "assigned partitions cannot start";

}  // namespace

std::optional<Stall> SessionStalls::prolong(std::optional<Stall> stall, Duration lease,
                                            MonotonicTime now) {
  lease = std::min(lease, kWatchedLeaseMax);
  const Duration lease_before = std::exchange(lease_, lease);
  const MonotonicTime before = std::exchange(observed_at_, now).value_or(now);
  if (lease > Duration::zero() && lease >= lease_before) {
    awaits_answer_ = false;
  } else if (now - before > kPollSilenceMax) {  // stall_of() has reported the silence
    stalled_since_ = stalled_since_.value_or(before);
    awaits_answer_ = true;
  } else if (lease <= Duration::zero() && stalled_since_.has_value() && !stall.has_value()) {
    awaits_answer_ = true;
  }
  if (awaits_answer_) {
    return Stall{now - stalled_since_.value_or(now), ProgressWatch::kUnconfirmedCause};
  }
  stalled_since_.reset();
  if (stall.has_value()) {
    stalled_since_ = now - stall->age;
  }
  return stall;
}

void SessionStalls::observe(const std::string& group, const Facts& facts, MonotonicTime now) {
  std::vector<ProgressWatch::Wait> waits;
  if (facts.is_joining) {
    waits.push_back({"group", 0,
                     "the group is rebalancing; it waits for a dead member until its "
                     "session.timeout.ms has passed, or its coordinator cannot be reached"});
  }
  // The loss of the partitions does not end this wait.
  is_unconfirmed_ = facts.is_unconfirmed || (is_unconfirmed_ && facts.lease <= Duration::zero());
  if (is_unconfirmed_) {
    waits.push_back({"lease", 0, ProgressWatch::kUnconfirmedCause});
  }
  if (facts.starting_partitions > 0) {
    waits.push_back({"start", facts.restored_records + facts.starting_partitions, kStartingCause});
  }
  if (std::exchange(commit_failures_, facts.commit_failures) != facts.commit_failures) {
    failed_at_ = now;
  }
  if (failed_at_.has_value() && now - *failed_at_ - kCommitRetryTime < facts.commit_interval) {
    waits.push_back({"commit", facts.commits, "every commit fails", facts.commit_interval});
  }
  const std::optional<Stall> stall =
      prolong(watch_.observe(std::move(waits), now), facts.lease, now);
  bool was_stalled = false;
  {
    const MutexLock lock(mutex_);
    was_stalled = std::exchange(stall_, stall).has_value();
  }
  if (stall.has_value() && !was_stalled) {
    WEIR_WARN("session processor has made {} group={}", stall->text(), group);
  }
}

void SessionStalls::report(SessionReport& report) const {
  const MutexLock lock(mutex_);
  if (!stall_.has_value()) {
    return;
  }
  std::string cause = stall_->cause;
  if (cause == kStartingCause && !report.waiting.empty()) {
    const WaitingPartition& first = report.waiting.front();
    cause = first.partition.to_string() + " cannot start: " + first.cause;
  }
  report.waiting.push_back({{}, stall_->age, std::move(cause)});
}

std::optional<Stall> stall_of(const SessionStatus& status) {
  const SessionReport& report = status.report;
  if (!status.failure.empty() || report.is_closed) {
    return std::nullopt;
  }
  if (report.silence > kPollSilenceMax) {
    return Stall{report.silence,
                 "nothing was polled, because a call of the program or a request to the log does "
                 "not return"};
  }
  const auto entry = std::ranges::find_if(report.waiting, is_stall_entry);
  return entry == report.waiting.end() ? std::nullopt
                                       : std::optional(Stall{entry->age, entry->cause});
}

}  // namespace weir::internal
