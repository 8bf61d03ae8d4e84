#pragma once

#include "operators/plan/plan.h"

#include <weir/operators/app.h>
#include <weir/operators/session.h>
#include <weir/runtime/thread_annotations.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace weir::internal {

// Gives other threads the status of the processors that run an application's lanes.
//
// Threading: thread-safe. status() holds the lock while it waits for a processor, so that withdraw()
//            returns only when the processor can be destroyed.
class LanesStatus {
 public:
  LanesStatus(const Plan& plan, const std::string& application_id);

  void publish(const std::string& group, SessionProcessor& processor);
  void withdraw(const SessionProcessor* processor);
  // One entry for each lanes operator, ordered by group.
  std::vector<SessionStatus> status(const SessionQuery& query) const;
  // The records that the lanes of `group` have left out for a null key or value.
  std::atomic<std::uint64_t>& dropped(const std::string& group) { return dropped_.at(group); }

 private:
  std::map<std::string, std::atomic<std::uint64_t>> dropped_;  // its keys never change
  mutable Mutex mutex_;
  std::map<std::string, SessionProcessor*> processors_ WEIR_GUARDED_BY(mutex_);  // null: closed
};

}  // namespace weir::internal
