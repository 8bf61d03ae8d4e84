#pragma once

#include <weir/runtime/clock.h>

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>

namespace weir::internal {

// Spaces the calls of an instance, and those of each tenant, so that no second has more than the
// limit. A tenant's sessions take turns.
//
// Pure. Bounds: one entry for each tenant that has a waiting session or must not be called yet.
class RateLimits {
 public:
  struct Waiter {
    std::uint32_t lane = 0;
    std::uint32_t ticket = 0;
  };

  // In calls per second; 0 means no limit.
  RateLimits(double instance_rate, double tenant_rate);

  bool is_set() const { return is_set_; }
  bool has_tenants() const { return tenant_interval_ > Duration::zero(); }
  // The earliest time of the instance's next call.
  MonotonicTime next_call() const { return next_call_; }
  void count_call(std::uint32_t run, MonotonicTime now);
  // The attempt that was counted as one call has made `calls`. An unused turn is given back only if
  // no later one was taken.
  void correct(std::uint32_t run, int calls);
  void correct_tenant(const std::string& name, std::uint32_t lane, int calls, MonotonicTime now);

  // Counts a call of the tenant if the lane was woken for it and it is due. Otherwise queues the lane
  // and returns its ticket.
  std::optional<std::uint32_t> call_or_queue(const std::string& name, std::uint32_t lane,
                                             bool was_woken, MonotonicTime now);
  // Wakes the first lane of each tenant that is due, again and again until it has called. `wake`
  // returns false for one that no longer waits for that.
  void advance(MonotonicTime now, const std::function<bool(Waiter)>& wake);
  std::optional<MonotonicTime> next_due() const;

 private:
  using Schedule = std::multimap<MonotonicTime, std::string>;
  struct Tenant {
    MonotonicTime next_call{};
    std::list<Waiter> waiters;
    Schedule::iterator due;
    std::optional<std::uint32_t> last_lane;  // that was counted
  };

  Tenant& tenant_named(const std::string& name, MonotonicTime now);
  void reschedule(Tenant& tenant, MonotonicTime due);

  bool is_set_;
  Duration interval_;
  Duration tenant_interval_;
  MonotonicTime next_call_ = MonotonicTime::min();
  std::map<std::string, Tenant> tenants_;
  Schedule schedule_;  // each tenant once
  std::uint32_t tickets_ = 0;
  std::uint32_t last_run_ = 0;  // that was counted
};

}  // namespace weir::internal
