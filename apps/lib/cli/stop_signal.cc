#include "apps/lib/cli/stop_signal.h"

#include "apps/lib/cli/exit_codes.h"

#include <cstdlib>
#include <utility>

namespace weir::cli {
namespace {

std::atomic<MonotonicTime> g_first_signal_time{MonotonicTime::max()};

}  // namespace

StopSignal::StopSignal(std::function<void()> on_stop)
    : on_stop_(std::move(on_stop)), watch_(watch_termination_signals([this](int) {
        if (stopped_.exchange(true)) {
          std::_Exit(kInterrupted);
        }
        g_first_signal_time = first_signal_time().value_or(system_clock().monotonic());
        on_stop_();
      })) {}

std::optional<MonotonicTime> StopSignal::first_signal_time() {
  const MonotonicTime time = g_first_signal_time;
  return time == MonotonicTime::max() ? std::nullopt : std::optional(time);
}

}  // namespace weir::cli
