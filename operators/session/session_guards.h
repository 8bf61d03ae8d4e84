#pragma once

#include "operators/session/session_host.h"
#include "operators/upgrade/placement_guard.h"

#include <weir/operators/session.h>

#include <map>
#include <memory>
#include <string>

namespace weir::internal {

// Keeps the sessions of one input topic in one family each.
// Threading: thread-safe.
class SessionGuard {
 public:
  SessionGuard(Backend& log, PlacementScope scope, bool discards)
      : placement_(log, std::move(scope)), discards_(discards) {}

  PlacementGuard& placement() { return placement_; }
  // ok() if the attempt may use the state of its session; otherwise how it must end.
  Outcome admit(const TopicPartition& source, const Attempt& attempt);

 private:
  PlacementGuard placement_;
  const bool discards_;
};

// The guards of a session processor, by input topic.
// Threading: confined to the polling thread.
class SessionGuards {
 public:
  SessionGuards() = default;
  ~SessionGuards();
  SessionGuards(const SessionGuards&) = delete;
  SessionGuards& operator=(const SessionGuards&) = delete;

  // Does nothing for a processor whose state does not depend on its producers. A guard is ready
  // after the first guard_of().
  Status open(Backend& log, const SessionProcessorOptions& options, const SessionHost& host);
  // Null if the topic has no guard. The guard lives as long as this object.
  Result<SessionGuard*> guard_of(const std::string& topic, std::int32_t families);
  // See PlacementGuard. `owned`: the number of families that are assigned to this processor.
  Status follow_peers(std::size_t owned, MonotonicTime now);

 private:
  std::map<std::string, std::unique_ptr<SessionGuard>> guards_;
  StoreRegistry* registry_ = nullptr;  // asks the guard where the keys of query_name_ are
  std::string query_name_;
  bool is_shared_ = false;
  MonotonicTime follow_at_{};
};

}  // namespace weir::internal
