#include "operators/app/repartition_purger.h"

#include <weir/runtime/logger.h>

#include <chrono>

namespace weir::internal {

void RepartitionPurger::step() {
  const auto elapsed =
      std::chrono::duration_cast<std::chrono::milliseconds>(core_.now() - last_purge_);
  if (elapsed.count() >= core_.options().repartition_purge_interval_ms) {
    purge();
  }
}

void RepartitionPurger::finish() {
  if (std::chrono::milliseconds(core_.options().repartition_purge_interval_ms) <=
      std::chrono::hours(1)) {
    purge();
  }
}

void RepartitionPurger::purge() {
  if (!core_.all_running()) {
    return;  // the offsets may belong to a topic that has since been recreated
  }
  last_purge_ = core_.now();
  for (const auto& [partition, end] : core_.committed_offsets()) {
    if (!core_.is_repartition(partition.topic) || end == purged_[partition]) {
      continue;
    }
    const Status purged = core_.backend().admin().delete_records(partition, end);
    if (purged.ok() || purged.error().code() == Errc::kUnsupported) {
      purged_[partition] = end;
    } else {
      WEIR_WARN("cannot purge repartition topic partition={} error=\"{}\"", partition.to_string(),
                purged.error().to_string());
      if (is_retriable(purged.error().code())) {
        return;  // during an outage, each further partition would take a whole timeout
      }
    }
  }
}

}  // namespace weir::internal
