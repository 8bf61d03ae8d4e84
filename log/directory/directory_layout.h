#pragma once

#include <weir/runtime/types.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace weir::log {

// Paths in a data directory. `log/` is a valid Kafka log directory; `wal/` and `state/` are
// specific to Weir.
struct DirectoryLayout {
  explicit DirectoryLayout(const std::string& path);
  std::string root, log, wal, state;
  std::string lock, meta_properties, clean_shutdown, watermarks, reserve;
  std::string recovery_points, high_watermarks, log_starts;
  std::string checksums, scrub_memory, producers, unserved;
  std::string clean_ends, tombstone_horizons, metadata_applied, truncations;
  // The folder of a partition's checksum files.
  std::string checksum_folder(const Uuid& topic_id, PartitionId partition) const;
  std::string truncation_file(const Uuid& topic_id, PartitionId partition) const;
};

// The folder in which a restore builds the log.
inline constexpr std::string_view kUnfinishedRestore = "unfinished-restore";

inline constexpr std::string_view kMetadataTopic = "__cluster_metadata";
inline TopicPartition metadata_partition() {
  return {std::string(kMetadataTopic), PartitionId(0)};
}
inline constexpr std::int32_t kNodeId = 1;         // of a data directory outside a cluster
inline constexpr LeaderEpoch kStandaloneEpoch(1);  // of its metadata log
bool is_internal_topic(const std::string& topic);

}  // namespace weir::log
