#pragma once

#include <weir/operators/internal/late_records.h>
#include <weir/runtime/clock.h>

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace weir::internal {

// Turns the late records of all tasks into at most one warning a minute per store and kind. Pure:
// the caller supplies the time.
class LateWarnings {
 public:
  static constexpr Duration kInterval = std::chrono::minutes(1);

  void add(const LateSummary& late);
  // The warnings that are due. MonotonicTime::max() takes all that remain.
  std::vector<std::string> take(MonotonicTime now);

 private:
  struct Pending {
    LateSummary sum;
    MonotonicTime warned_at = MonotonicTime::min();
  };

  std::map<std::pair<std::string, LateKind>, Pending> pending_;
};

}  // namespace weir::internal
