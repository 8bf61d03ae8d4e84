#include "log/directory/directory_layout.h"

#include "log/coordinator/group/offsets_codec.h"
#include "log/coordinator/share/share_state.h"
#include "log/coordinator/transaction/transactions.h"

#include <weir/runtime/file_system.h>

#include <fmt/format.h>

namespace weir::log {

DirectoryLayout::DirectoryLayout(const std::string& path)
    : root(path),
      log(join_path(path, "log")),
      wal(join_path(path, "wal")),
      state(join_path(path, "state")),
      lock(join_path(log, ".lock")),
      meta_properties(join_path(log, "meta.properties")),
      clean_shutdown(join_path(log, ".kafka_cleanshutdown")),
      watermarks(join_path(wal, "watermarks")),
      reserve(join_path(wal, "reserve")),
      recovery_points(join_path(log, "recovery-point-offset-checkpoint")),
      high_watermarks(join_path(log, "replication-offset-checkpoint")),
      log_starts(join_path(log, "log-start-offset-checkpoint")),
      checksums(join_path(wal, "checksums")),
      scrub_memory(join_path(wal, "scrub-checkpoint")),
      producers(join_path(wal, "producers")),
      unserved(join_path(wal, "unserved")),
      clean_ends(join_path(log, "cleaner-offset-checkpoint")),
      tombstone_horizons(join_path(wal, "tombstone-horizons")),
      metadata_applied(join_path(wal, "metadata-applied")),
      truncations(join_path(wal, "truncations")) {}

std::string DirectoryLayout::checksum_folder(const Uuid& topic_id, PartitionId partition) const {
  return join_path(checksums, fmt::format("{}-{}", topic_id.to_string(), partition.value()));
}

std::string DirectoryLayout::truncation_file(const Uuid& topic_id, PartitionId partition) const {
  return join_path(truncations, fmt::format("{}-{}", topic_id.to_string(), partition.value()));
}

bool is_internal_topic(const std::string& topic) {
  return topic == kMetadataTopic || topic == kOffsetsTopic || topic == kTransactionTopic ||
         topic == kShareStateTopic;
}

}  // namespace weir::log
