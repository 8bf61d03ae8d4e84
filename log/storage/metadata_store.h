#pragma once

#include "log/metadata/metadata_delta.h"

namespace weir::log {

// The metadata log of a cluster node: applies committed records to the image and to the partitions
// on disk, and keeps the snapshots.
//
// Threading: confined to the quorum's task queue.
class MetadataStore {
 public:
  // A delta that creates the whole current image.
  MetadataDelta everything() const;
  // This node's broker epoch when it last shut down cleanly; -1 after a crash.
  std::int64_t clean_shutdown_epoch() const;
  // Sets the broker epoch for the next clean-shutdown marker. Until then it is the previous one.
  void set_broker_epoch(std::int64_t epoch);
};

}  // namespace weir::log
