#pragma once

#include <weir/runtime/types.h>

#include <cstdint>

namespace weir::internal {

// What the wrappers of a handler need beyond its SessionContext. The contexts of a session processor
// derive from both; those of a test driver, which has one record at a time, do not.
class LanesAttempt {
 public:
  virtual ~LanesAttempt() = default;

  // All input waits from the start, so a waiting record need not have come during a call: none is
  // newer. With `has_event_times`, these tell which records form a batch.
  virtual void treat_as_history(bool has_event_times) = 0;

  // Of the timers that were set. The state does not show one that the same call has cancelled.
  Timestamp earliest_timer = INT64_MAX;
};

}  // namespace weir::internal
