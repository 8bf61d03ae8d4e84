#include <weir/operators/app.h>
#include <weir/operators/session.h>
#include <weir/runtime/logger.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <semaphore>
#include <thread>
#include <utility>

namespace weir {
namespace {

constexpr auto kStopDeadline = std::chrono::seconds(10);
constexpr auto kLookInterval = std::chrono::milliseconds(100);

// Releases `stopping` at the first signal and ends the process at the second.
std::unique_ptr<SignalWatch> release_at_signal(std::binary_semaphore& stopping) {
  return watch_termination_signals(
      [&stopping, asked = std::make_shared<std::atomic<bool>>()](int signal) {
        if (asked->exchange(true)) {
          constexpr int kSignalExit = 128;
          std::_Exit(kSignalExit + signal);
        }
        stopping.release();
      });
}

// A running handler cannot be abandoned, because returning would destroy what it has captured.
void log_overdue_stop() {
  WEIR_ERROR(
      "still stopping after {} seconds: waiting for a handler or a write to return (blocked "
      "sessions are logged above); a second signal exits at once, and no record is lost",
      kStopDeadline.count());
}

Status close_or_log(SessionProcessor& processor) {
  std::binary_semaphore closed(0);
  const std::jthread watchdog([&closed] {
    if (!closed.try_acquire_for(kStopDeadline)) {
      log_overdue_stop();
    }
  });
  Status status = processor.close(SessionEngine::Close::kDrainRunning, kStopDeadline);
  closed.release();
  return status;
}

}  // namespace

Status run_until_signal(SessionProcessor& processor) {
  std::binary_semaphore stopping(0);
  const auto signals = release_at_signal(stopping);
  Status ran;
  while (ran.ok() && !stopping.try_acquire()) {
    ran = processor.run_once(kLookInterval);
  }
  Status closed = close_or_log(processor);
  return ran.ok() ? std::move(closed) : std::move(ran);
}

Status run_until_signal(Topology topology, AppOptions options, Backend& backend) {
  std::binary_semaphore stopping(0);
  const auto signals = release_at_signal(stopping);
  const std::unique_ptr<Executor> executor = make_asio_executor(1);
  App app(std::move(topology), std::move(options), backend,
          {system_clock(), posix_file_system(), *executor});
  WEIR_TRY(app.start());
  while (!stopping.try_acquire_for(kLookInterval) && app.state() != AppState::kError) {
  }
  Status failed = app.error();
  const MonotonicTime deadline = system_clock().monotonic() + kStopDeadline;
  Status stopped = app.stop(kStopDeadline);
  if (!stopped.ok() && system_clock().monotonic() >= deadline) {
    log_overdue_stop();  // the destructor waits
  }
  return failed.ok() ? std::move(stopped) : std::move(failed);
}

}  // namespace weir
