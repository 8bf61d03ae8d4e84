#pragma once

#include "log/directory/directory_layout.h"
#include "log/directory/meta_properties.h"
#include "log/directory/scrubber.h"
#include "log/storage/partition/checkpoint_file.h"
#include "log/storage/partition/producers_file.h"

#include <weir/runtime/rng.h>

#include <set>
#include <string>

namespace weir::log {

// What the previous process left in a data directory. It is constant once the directory is open.
struct StartState {
  Uuid directory_id;
  std::string cluster_id;
  NodeId node_id = kNodeId;
  ClusterRole role = ClusterRole::kNone;
  Offset metadata_applied;               // of a member; see read_applied_offset()
  std::int64_t clean_broker_epoch = -1;  // from the clean-shutdown marker
  bool clean = false;                    // no partition needs recovery
  bool first_start = false;
  bool written_only_by_weir = false;
  // The checkpoint files identify topics by name, so they apply only to `topics`, not to a topic
  // that is created later with the same name.
  OffsetCheckpoint recovery_points, high_watermarks, log_starts;
  bool recovery_points_known = false;
  std::set<Uuid> topics;  // known after the metadata log is loaded
  ProducersOfPartitions producers;
  ScrubMemory scrub_memory;
};

struct DirectoryContext;

// Reads everything but `topics` into `context.start`. A writer creates a missing meta.properties,
// with ids from `ids`. Errors: kInvalidConfig, kCorrupt, kNotFound, kIo, kNoSpace.
Status read_start_state(DirectoryContext& context, Rng& ids);

}  // namespace weir::log
