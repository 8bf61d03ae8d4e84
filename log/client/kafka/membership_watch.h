#pragma once

#include "log/client/kafka/coordinators.h"

#include <weir/runtime/lease.h>

#include <thread>

namespace weir::log::kafka {

// Asks the coordinator periodically whether it still lists a member. librdkafka does not report
// its heartbeats, and after a pause a poll can be empty although the member has been removed.
//
// Threading: thread-safe. It has a thread, so that a caller that is busy does not lose the lease.
class MembershipWatch {
 public:
  // `coordinators` outlives it.
  MembershipWatch(Coordinators& coordinators, std::string group);
  // Cancels a request in flight, but waits for an attempt to connect.
  ~MembershipWatch();
  MembershipWatch(const MembershipWatch&) = delete;
  MembershipWatch& operator=(const MembershipWatch&) = delete;

  // Watches this member from now on. A response that lists it is valid for `term` from its request.
  // Returns what is left of that; zero until the first response.
  Duration assured_time(const std::string& member_id, Duration term);
  // Sends no more requests until the next assured_time().
  void forget();

 private:
  void run();
  Duration request_timeout();
  // Returns the member to ask about, once a request is due. nullopt: stopped.
  std::optional<std::string> await_turn();
  void take(const std::string& member_id, Lease::Moment asked_at,
            const Result<GroupDescription>& response);

  Coordinators& coordinators_;
  const std::string group_;
  Lease lease_{system_clock()};
  std::atomic<bool> is_stopped_{false};
  Mutex mutex_;
  CondVar changed_;
  std::string member_id_ WEIR_GUARDED_BY(mutex_);  // empty: none
  Duration term_ WEIR_GUARDED_BY(mutex_){};
  Deadline backoff_ WEIR_GUARDED_BY(mutex_){Duration::zero()};
  bool has_warned_ WEIR_GUARDED_BY(mutex_) = false;
  std::thread thread_;  // uses the rest
};

}  // namespace weir::log::kafka
