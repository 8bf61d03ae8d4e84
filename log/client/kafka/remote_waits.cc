#include "log/client/kafka/kafka_admin.h"

#include <weir/log/internal/remote_waits.h>

#include <utility>

namespace weir::log {
namespace {

thread_local const std::atomic<bool>* t_waits_cancelled = nullptr;

}  // namespace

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
