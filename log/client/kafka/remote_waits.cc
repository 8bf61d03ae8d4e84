#include "log/client/kafka/kafka_admin.h"

#include <weir/log/internal/remote_waits.h>

#include <utility>

namespace weir::log {
namespace {

thread_local const std::atomic<bool>* t_waits_cancelled = nullptr;
std::optional<MonotonicTime> (*g_stopped_at)() = nullptr;
std::atomic<bool> g_has_given_up{false};

}  // namespace

void observe_stop(std::optional<MonotonicTime> (*stopped_at)()) {
  g_stopped_at = stopped_at;
}

std::optional<MonotonicTime> kafka::stop_time() {
  return g_stopped_at == nullptr ? std::nullopt : g_stopped_at();
}

bool kafka::is_ended_by_stop(MonotonicTime waiting_since) {
  // After one wait has failed, the others still let a healthy server answer.
  const Duration limit = g_has_given_up ? kStopWaitMax / 6 : kStopWaitMax;
  const std::optional<MonotonicTime> stop = stop_time();
  if (!stop || system_clock().monotonic() - std::max(*stop, waiting_since) < limit) {
    return false;
  }
  g_has_given_up = true;
  return true;
}

Error kafka::interrupted(const Error& outage) {
  return {Errc::kClosed, "interrupted: " + outage.message()};
}

std::optional<Duration> api_timeout_of(Backend& log) {
  const auto* const remote = dynamic_cast<const kafka::KafkaAdmin*>(&log.admin());
  return remote == nullptr ? std::nullopt : std::optional(remote->api_timeout());
}

CancellableWaits::CancellableWaits(const std::atomic<bool>& is_cancelled)
    : outer_(std::exchange(t_waits_cancelled, &is_cancelled)) {}

CancellableWaits::~CancellableWaits() {
  t_waits_cancelled = outer_;
}

bool CancellableWaits::is_active() {
  return t_waits_cancelled != nullptr;
}

bool CancellableWaits::is_cancelled() {
  return is_active() && *t_waits_cancelled;
}

}  // namespace weir::log
