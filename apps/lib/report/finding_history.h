#pragma once

#include "apps/lib/report/finding.h"

#include <weir/runtime/thread_annotations.h>

#include <map>
#include <span>
#include <string>
#include <utility>

namespace weir::report {

// Remembers when each finding first appeared in an unbroken series of readings.
//
// Threading: thread-safe.
// Bounds:    one entry for each finding of the last kGapMaxMs.
class FindingHistory {
 public:
  // After a longer time without a reading, a problem may have ended and begun again.
  static constexpr Timestamp kGapMaxMs = 150'000;

  enum class Coverage {
    kWhole,    // what the reading lacks has ended
    kPartial,  // its reader may not see everything
  };

  // Sets Finding::first_seen.
  void observe(std::span<Finding> findings, Timestamp now, Coverage coverage);

 private:
  struct Sighting {
    Timestamp first = 0;
    Timestamp last = 0;
  };

  Mutex mutex_;
  // By kind and object.
  std::map<std::pair<std::string, std::string>, Sighting> seen_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace weir::report
