#include "runtime/lane/rate_limits.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

// A call that starts this late does not delay the next ones. The interval is longer to match.
constexpr Duration kRateSlack = std::chrono::milliseconds(20);

Duration interval_of_rate(double rate) {
  return rate > 0 ? std::chrono::ceil<Duration>((std::chrono::seconds(1) + kRateSlack) / rate)
                  : Duration::zero();
}

MonotonicTime call_after(MonotonicTime planned, MonotonicTime now, Duration interval) {
  return std::max(planned, now - kRateSlack) + interval;
}

}  // namespace

RateLimits::RateLimits(double instance_rate, double tenant_rate)
    : is_set_(instance_rate > 0 || tenant_rate > 0),
      interval_(interval_of_rate(instance_rate)),
      tenant_interval_(interval_of_rate(tenant_rate)) {}

void RateLimits::count_call(std::uint32_t run, MonotonicTime now) {
  next_call_ = call_after(next_call_, now, interval_);
  last_run_ = run;
}

void RateLimits::correct(std::uint32_t run, int calls) {
  if (calls > 0 || run == last_run_) {
    next_call_ += (calls - 1) * interval_;
  }
}

void RateLimits::correct_tenant(const std::string& name, std::uint32_t lane, int calls,
                                MonotonicTime now) {
  Tenant& tenant = tenant_named(name, now);
  if (calls > 0) {
    tenant.next_call = call_after(tenant.next_call, now, (calls - 1) * tenant_interval_);
  } else if (tenant.last_lane == lane) {
    tenant.next_call -= tenant_interval_;
    tenant.last_lane.reset();
  }
  reschedule(tenant, tenant.next_call);
}

RateLimits::Tenant& RateLimits::tenant_named(const std::string& name, MonotonicTime now) {
  const auto [entry, is_new] = tenants_.try_emplace(name);
  if (is_new) {
    entry->second.next_call = now - kRateSlack;
    entry->second.due = schedule_.emplace(now, name);
  }
  return entry->second;
}

void RateLimits::reschedule(Tenant& tenant, MonotonicTime due) {
  auto entry = schedule_.extract(tenant.due);
  entry.key() = due;
  tenant.due = schedule_.insert(std::move(entry));
}

std::optional<std::uint32_t> RateLimits::call_or_queue(const std::string& name, std::uint32_t lane,
                                                       bool was_woken, MonotonicTime now) {
  Tenant& tenant = tenant_named(name, now);
  if (was_woken && !tenant.waiters.empty() && tenant.waiters.front().lane == lane) {
    tenant.waiters.pop_front();
  }
  std::optional<std::uint32_t> ticket;
  if (was_woken && now >= tenant.next_call) {
    tenant.next_call = call_after(tenant.next_call, now, tenant_interval_);
    tenant.last_lane = lane;
  } else {
    ticket = ++tickets_;
    tenant.waiters.insert(was_woken ? tenant.waiters.begin() : tenant.waiters.end(),
                          {lane, *ticket});
  }
  reschedule(tenant, tenant.next_call);
  return ticket;
}

void RateLimits::advance(MonotonicTime now, const std::function<bool(Waiter)>& wake) {
  while (!schedule_.empty() && schedule_.begin()->first <= now) {
    const auto entry = tenants_.find(schedule_.begin()->second);
    Tenant& tenant = entry->second;
    while (!tenant.waiters.empty() && !wake(tenant.waiters.front())) {
      tenant.waiters.pop_front();
    }
    // A woken lane may be revoked before it calls. A forgotten tenant gets the slack again.
    if (!tenant.waiters.empty() || now < tenant.next_call + kRateSlack) {
      reschedule(tenant, now + std::max(tenant_interval_, kRateSlack));
    } else {
      schedule_.erase(tenant.due);
      tenants_.erase(entry);
    }
  }
}

std::optional<MonotonicTime> RateLimits::next_due() const {
  return schedule_.empty() ? std::nullopt : std::optional(schedule_.begin()->first);
}

}  // namespace weir::internal
