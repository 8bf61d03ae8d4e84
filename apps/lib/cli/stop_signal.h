#pragma once

#include <weir/runtime/clock.h>
#include <weir/runtime/executor.h>

#include <atomic>
#include <functional>
#include <memory>
#include <optional>

namespace weir::cli {

// While it lives, the first SIGINT or SIGTERM asks the program to end well, and the second ends it
// at once (kInterrupted). One at a time.
class StopSignal {
 public:
  // `on_stop` runs once, on the private thread that takes the signals, so it must not block.
  explicit StopSignal(std::function<void()> on_stop);

  // When any StopSignal of this process first received a signal. Any thread.
  static std::optional<MonotonicTime> first_signal_time();

 private:
  std::atomic<bool> stopped_{false};
  const std::function<void()> on_stop_;
  const std::unique_ptr<SignalWatch> watch_;  // behind what its handler uses
};

}  // namespace weir::cli
