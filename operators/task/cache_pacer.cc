#include "operators/task/cache_pacer.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <string_view>

namespace weir::internal {

// A flush may begin at the end of the commit interval, which is at most half of the timeout.
CachePacer::CachePacer(const Clock& clock, Duration commit_interval, Duration transaction_timeout)
    : clock_(clock),
      timeout_(transaction_timeout),
      flush_time_max_(timeout_ / 3),
      flush_time_(std::min(std::max<Duration>(commit_interval, std::chrono::seconds(1)),
                           flush_time_max_)) {}

std::size_t CachePacer::results_in(Duration time) const {
  return static_cast<std::size_t>(time / std::max(result_time_, Duration(1)));
}

void CachePacer::begin_flush() {
  timer_.start(clock_, Duration::max());
  flushed_ = slow_results_ = 0;
}

Status CachePacer::emitted(ByteView key) {
  ++flushed_;
  timer_.step();
  if (is_full()) {
    note_eviction(key);
  }
  if (!will_time_out() || has_abandoned_) [[likely]] {
    return {};
  }
  has_abandoned_ = true;
  result_time_ = timer_.step_time();
  distrusted_ = uncommitted_ + flushed_ + waiting_;
  evicted_again_ = 0;
  return Error(
      Errc::kTimedOut,
      fmt::format("a function after it takes {} ms for each result, so its {} cached results "
                  "would exceed transaction.timeout.ms; the next commits are smaller",
                  result_time_ / std::chrono::milliseconds(1), waiting_));
}

// One long call, or a pause of the process, says nothing about the next results.
bool CachePacer::will_time_out() {
  constexpr std::size_t kSlowResultsMin = 4;
  const Duration each = timer_.step_time();
  if (each < std::chrono::microseconds(100) || waiting_ <= flushed_ ||
      (timeout_ - timer_.elapsed()) / each >= static_cast<Duration::rep>(waiting_ - flushed_)) {
    slow_results_ = 0;
    return false;
  }
  if (++slow_results_ == 1) {
    slow_since_ = timer_.elapsed();
  }
  return slow_results_ >= kSlowResultsMin &&
         timer_.elapsed() - slow_since_ >= std::chrono::seconds(1);
}

void CachePacer::note_eviction(ByteView key) {
  constexpr std::size_t kKeysMax = 65'536;
  if (evicted_.size() > std::min(results_in(flush_time_max_), kKeysMax)) {
    evicted_.clear();
    evicted_again_ = 0;
  }
  evicted_again_ += evicted_.insert(std::hash<std::string_view>()(key)).second ? 0U : 1U;
}

void CachePacer::end_flush() {
  const Duration elapsed = timer_.stop();
  if (flushed_ > 0) {
    const Duration each = elapsed / static_cast<Duration::rep>(flushed_);
    result_time_ = distrusted_ > 0 ? std::max(result_time_, each) : each;
    // A cache that is too small for the keys in use would call the slow function for every update.
    waiting_max_ = results_in(evicted_again_ * 2 > evicted_.size() ? flush_time_max_ : flush_time_);
  }
  distrusted_ -= std::min(distrusted_, flushed_);
  if (elapsed >= flush_time_ / 2) {  // the function may be slow for only some keys
    distrusted_ = std::max(distrusted_, results_in(timeout_));
  }
  uncommitted_ += flushed_;
}

void CachePacer::committed() {
  uncommitted_ = 0;
  has_abandoned_ = false;
}

}  // namespace weir::internal
