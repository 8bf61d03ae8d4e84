#include "apps/lib/report/finding_history.h"

#include <algorithm>

namespace weir::report {

void FindingHistory::observe(std::span<Finding> findings, Timestamp now, Coverage coverage) {
  const MutexLock lock(mutex_);
  const auto forget_before = [](auto& seen, Timestamp time) {
    std::erase_if(seen, [time](const auto& entry) { return entry.second.last < time; });
  };
  forget_before(seen_, now - kGapMaxMs);
  for (Finding& finding : findings) {
    Sighting& sighting =
        seen_.try_emplace({finding.kind, object_of(finding)}, Sighting{now, now}).first->second;
    sighting.last = std::max(sighting.last, now);
    finding.first_seen = sighting.first;
  }
  if (coverage == Coverage::kWhole) {
    forget_before(seen_, now);
  }
}

}  // namespace weir::report
