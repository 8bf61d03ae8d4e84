#pragma once

#include "operators/app/app_core.h"

#include <map>

namespace weir::internal {

// Deletes the records of repartition topics that all their readers have committed (KIP-811), in
// the partitions that this instance has read. A failure is logged and retried at the next interval.
//
// Threading: confined to one thread at a time.
class RepartitionPurger {
 public:
  explicit RepartitionPurger(AppCore& core) : core_(core), last_purge_(core.now()) {}

  // Purges every repartition.purge.interval.ms.
  void step();
  // Purges at a clean stop, unless an interval of over an hour says that the records are wanted.
  void finish();

 private:
  void purge();

  AppCore& core_;
  MonotonicTime last_purge_;
  std::map<TopicPartition, Offset> purged_;
};

}  // namespace weir::internal
