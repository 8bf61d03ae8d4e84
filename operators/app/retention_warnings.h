#pragma once

#include "operators/plan/plan.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/clock.h>

#include <cstdint>
#include <map>
#include <string>

namespace weir::internal {

// Warns once for each output topic whose retention has already passed for the results written to
// it. Results inherit the timestamps of their input, so a replay of history can have that effect.
//
// Threading: one thread at a time.
class RetentionWarnings {
 public:
  // Borrows all.
  RetentionWarnings(const Plan& plan, Admin& admin, const Clock& clock)
      : plan_(plan), admin_(admin), clock_(clock) {}

  // `oldest` is the lowest event time of each sub-topology. May read the settings of a topic.
  void check(const std::map<std::uint32_t, Timestamp>& oldest);

 private:
  void check_topic(const std::string& topic, std::int64_t age_ms);

  const Plan& plan_;
  Admin& admin_;
  const Clock& clock_;
  std::map<std::string, std::int64_t> retention_ms_;  // INT64_MAX: no warning is due, ever
  MonotonicTime next_request_{};
};

}  // namespace weir::internal
