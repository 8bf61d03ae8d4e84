#include <weir/operators/app.h>
#include <weir/operators/internal/checkpoint_executor.h>
#include <weir/operators/session.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdlib>
#include <functional>
#include <semaphore>
#include <thread>
#include <utility>

namespace weir {
namespace {

constexpr Duration kStopDeadlineMin = std::chrono::seconds(10);
constexpr Duration kStopDeadlineMax = std::chrono::hours(24 * 365);
constexpr auto kLookInterval = std::chrono::milliseconds(100);

// Calls `announce` and releases `stopping` at the first signal and ends the process at the second.
std::unique_ptr<SignalWatch> release_at_signal(std::binary_semaphore& stopping,
                                               std::function<void()> announce) {
  return watch_termination_signals([&stopping, announce = std::move(announce),
                                    asked = std::make_shared<std::atomic<bool>>()](int signal) {
    if (asked->exchange(true)) {
      constexpr int kSignalExit = 128;
      std::_Exit(kSignalExit + signal);
    }
    announce();
    stopping.release();
  });
}

// A running handler cannot be abandoned, because returning would destroy what it has captured.
void log_overdue_stop(Duration deadline) {
  WEIR_ERROR(
      "still stopping after {} seconds: waiting for a handler or a write to return (blocked "
      "sessions are logged above); a second signal exits at once, and no record is lost",
      deadline / std::chrono::seconds(1));
}

Status close_or_log(SessionProcessor& processor, Duration deadline) {
  std::binary_semaphore closed(0);
  const std::jthread watchdog([&closed, deadline] {
    if (!closed.try_acquire_for(deadline)) {
      log_overdue_stop(deadline);
    }
  });
  Status status = processor.close(SessionEngine::Close::kDrainRunning, deadline);
  closed.release();
  return status;
}

}  // namespace

Status run_until_signal(SessionProcessor& processor) {
  return run_until_signal(processor, std::max(kStopDeadlineMin, processor.hand_over_max()));
}

Status run_until_signal(SessionProcessor& processor, Duration close_deadline) {
  close_deadline = std::min(close_deadline, kStopDeadlineMax);
  std::binary_semaphore stopping(0);
  const auto signals =
      release_at_signal(stopping, [&] { processor.announce_close(close_deadline); });
  Status ran;
  while (ran.ok() && !stopping.try_acquire()) {
    ran = processor.run_once(kLookInterval);
  }
  Status closed = close_or_log(processor, close_deadline);
  return ran.ok() ? std::move(closed) : std::move(ran);
}

Status run_until_signal(Topology topology, AppOptions options, Backend& backend) {
  return run_until_signal(std::move(topology), std::move(options), backend,
                          [](App&) { return std::shared_ptr<void>(); });
}

Status run_until_signal(Topology topology, AppOptions options, Backend& backend,
                        const AppCompanion& start_companion) {
  std::binary_semaphore stopping(0);
  const auto signals = release_at_signal(stopping, [] {});
  const std::unique_ptr<Executor> executor = internal::make_checkpoint_executor(options);
  App app(std::move(topology), std::move(options), backend,
          {system_clock(), posix_file_system(), *executor});
  WEIR_TRY(app.start());
  const Result<std::shared_ptr<void>> companion = start_companion(app);
  const auto has_ended = [](AppState state) {  // the companion or a function may call stop()
    return state == AppState::kError || state == AppState::kPendingShutdown ||
           state == AppState::kNotRunning;
  };
  while (companion.ok() && !stopping.try_acquire_for(kLookInterval) && !has_ended(app.state())) {
  }
  Status failed = companion.ok() ? app.error() : companion.status();
  const Duration stop_deadline = std::max(kStopDeadlineMin, app.hand_over_max());
  const MonotonicTime deadline = system_clock().monotonic() + stop_deadline;
  Status stopped = app.stop(stop_deadline);
  if (!stopped.ok() && system_clock().monotonic() >= deadline) {
    log_overdue_stop(stop_deadline);  // the destructor waits
  }
  return failed.ok() ? std::move(stopped) : std::move(failed);
}

}  // namespace weir
