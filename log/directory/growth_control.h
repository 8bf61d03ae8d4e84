#pragma once

#include "log/format/metadata/metadata_image.h"
#include "log/format/record/key_placement.h"

#include <weir/runtime/clock.h>

#include <chrono>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

// When an ordered growth enters its next phase (docs/internals/ordered_growth.md). Pure: a
// standalone directory and a cluster both drive these classes.

namespace weir::log {

class PartitionView;

// Longer than the first three retry backoffs of Kafka's producers, and short enough that a new
// partition is open at their fourth retry.
inline constexpr Duration kGrowthQuietTime = std::chrono::milliseconds(750);
inline constexpr Duration kGrowthAnnouncementMax = std::chrono::seconds(30);
inline constexpr Duration kGrowthPollInterval = std::chrono::milliseconds(20);

// What the leader of a parent tells the controller.
struct ParentReport {
  PartitionId partition;
  LeaderEpoch leader_epoch;
  bool is_sealed = false;
  // kNoOffset until the parent is ready for the next phase. A misplaced key above it came too late.
  Offset end = kNoOffset;

  friend bool operator==(const ParentReport&, const ParentReport&) = default;
};

struct ParentFacts {
  PartitionId partition;
  LeaderEpoch leader_epoch;
  bool is_sealed = false;
  std::uint64_t misplaced_batches = 0;
  Offset log_end;
  // Every replica that can be elected has the leader's records below it, and none that the leader
  // lacks. kNoOffset if that is not known.
  Offset replicated_end = kNoOffset;
};
// Without `replicated_end`. nullopt unless `log` is a parent in a growth in progress.
std::optional<ParentFacts> parent_facts(const PartitionView& log, LeaderEpoch epoch);

// Watches one parent on its leader. A sealed parent is ready when its records are replicated. Before
// the seal, kGrowthQuietTime must also have passed since its last misplaced key was replicated.
//
// Threading: confined to its owner.
class ParentWatch {
 public:
  ParentReport observe(const ParentFacts& facts, MonotonicTime now);

 private:
  std::optional<ParentFacts> last_change_;
  std::optional<MonotonicTime> replicated_since_;
};

// The controller's part. It keeps the reports only in memory, because leaders repeat them.
//
// Threading: confined to its owner.
// Bounds:    one report for each parent of a growth in progress.
class GrowthControl {
 public:
  // One atomic change. `records` is empty if the phase continues.
  struct Change {
    std::vector<MetadataRecord> records;
    std::string message;  // for the log
    bool is_warning = false;
  };

  // Reports of another leader epoch or phase are ignored.
  Change advance(const MetadataImage& image, const Uuid& topic_id,
                 std::span<const ParentReport> reports, MonotonicTime now);

 private:
  struct Progress {
    std::string growth;  // the value of weir.growth that it belongs to
    MonotonicTime since;
    std::map<PartitionId, ParentReport> reports = {};
  };

  std::map<Uuid, Progress> topics_;
};

}  // namespace weir::log
