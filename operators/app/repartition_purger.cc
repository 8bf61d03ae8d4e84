#include "operators/app/repartition_purger.h"

#include <weir/runtime/logger.h>

#include <chrono>
#include <utility>
#include <vector>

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
  std::vector<std::pair<TopicPartition, Offset>> ends;
  for (const auto& [partition, end] : core_.commits().own()) {
    if (core_.is_repartition(partition.topic) && end != purged_[partition]) {
      ends.emplace_back(partition, end);
    }
  }
  const Status purged =
      ends.empty() ? Status() : core_.backend().admin().delete_partition_records(ends);
  if (!purged.ok() && purged.error().code() != Errc::kUnsupported) {
    WEIR_WARN("cannot purge repartition topics application={} error=\"{}\"",
              core_.options().application_id, purged.error().to_string());
    return;
  }
  for (const auto& [partition, end] : ends) {
    purged_[partition] = end;
  }
}

}  // namespace weir::internal
