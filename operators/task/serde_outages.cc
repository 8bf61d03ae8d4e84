#include "operators/task/serde_outages.h"

#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>
#include <chrono>

namespace weir::internal {
namespace {

constexpr Duration kSerdeWarningInterval = std::chrono::seconds(30);
constexpr Duration kSerdeBackoffMin = std::chrono::milliseconds(100);
constexpr Duration kSerdeBackoffMax = std::chrono::seconds(5);

}  // namespace

void SerdeOutages::report(const std::string& waiter, const Error& error, MonotonicTime now) {
  {
    const MutexLock lock(mutex_);
    entries_[waiter] = {plain_error_text(error), now};
    if (now < next_warning_) {
      return;
    }
    next_warning_ = now + kSerdeWarningInterval;
  }
  WEIR_WARN("a serde is unavailable; its records wait and are retried waiting=\"{}\" error=\"{}\"",
            waiter, plain_error_text(error));
}

void SerdeOutages::end(const std::string& waiter) {
  const MutexLock lock(mutex_);
  entries_.erase(waiter);
}

std::vector<std::string> SerdeOutages::problems(MonotonicTime since) const {
  std::vector<std::string> lines;
  const MutexLock lock(mutex_);
  for (const auto& [waiter, entry] : entries_) {
    if (entry.time >= since) {
      lines.push_back(fmt::format("{} waits for a serde: {}", waiter, entry.error));
    }
  }
  return lines;
}

void SerdeRetry::failed(Error error, MonotonicTime now) {
  delay_ = status_.ok() ? kSerdeBackoffMin : std::min(2 * delay_, kSerdeBackoffMax);
  due_ = now + delay_;
  if (outages_ != nullptr) {
    outages_->report(waiter_, error, now);
  }
  status_ = std::move(error);
}

void SerdeRetry::succeeded() {
  if (!status_.ok() && outages_ != nullptr) {
    outages_->end(waiter_);
  }
  status_ = Status();
}

}  // namespace weir::internal
