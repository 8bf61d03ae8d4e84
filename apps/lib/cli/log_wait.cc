#include "apps/lib/cli/log_wait.h"

#include "apps/lib/cli/stop_signal.h"

#include <weir/log/internal/remote_waits.h>
#include <weir/runtime/logger.h>

#include <chrono>
#include <optional>

namespace weir::cli {
namespace {

constexpr Duration kStartRetryPause = std::chrono::seconds(1);
constexpr Duration kStartWarningInterval = std::chrono::seconds(30);

}  // namespace

Result<std::unique_ptr<LogHandle>> LogWait::open(const LogLocation& location, Access access) {
  std::optional<log::CancellableWaits> cancellable;
  if (at_outage_ == AtOutage::kWait) {
    cancellable.emplace(is_stopped_);
  }
  std::unique_ptr<LogHandle> handle;
  WEIR_TRY(retry([&]() -> Status {
    WEIR_TRY_ASSIGN(handle, LogHandle::open(location, access));
    return {};
  }));
  return handle;
}

Status LogWait::retry(const std::function<Status()>& step) {
  // Cancellable queries have short timeouts, so the first attempt goes without: a slow server that
  // works must be able to answer.
  Status done = step();
  const log::CancellableWaits cancellable(is_stopped_);
  while (!done.ok() && pause_after(done.error())) {
    done = step();
  }
  return done;
}

// Returns whether to try again.
bool LogWait::pause_after(const Error& error) {
  const bool is_outage = is_retriable(error.code()) && !is_shortage(error.code());
  const bool is_cancelled = is_stopped_ && error.code() == Errc::kClosed;
  if (at_outage_ == AtOutage::kFail || (!is_outage && !is_cancelled)) {
    return false;
  }
  if (!is_stopped_) {
    if (const MonotonicTime now = system_clock().monotonic(); now >= next_warning_) {
      next_warning_ = now + kStartWarningInterval;
      WEIR_WARN("waiting for the log to become available error=\"{}\"", error.message());
    }
    bell_.wait(kStartRetryPause);
  }
  was_interrupted_ = is_stopped_;
  return !was_interrupted_;
}

void LogWait::stop() {
  is_stopped_ = true;
  bell_.ring();
}

Result<bool> LogWait::run_until_signal(const std::function<Status()>& start) {
  std::optional<StopSignal> signal;
  if (at_outage_ == AtOutage::kWait) {
    signal.emplace([this] { stop(); });
  }
  const Status started = start();
  signal.reset();  // before the check, so that no signal is lost
  if (!started.ok() && !was_interrupted_) {
    return started.error();
  }
  return !is_stopped_;
}

}  // namespace weir::cli
