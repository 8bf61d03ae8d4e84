#include "log/directory/recovery_result.h"

#include <utility>

namespace weir::log {
namespace {

PartitionRecovery recovery_of(const TopicPartition& name, const RecoveryReport& report) {
  PartitionRecovery recovery;
  recovery.name = name;
  recovery.scanned_bytes = report.scanned_bytes;
  recovery.cut_bytes = report.truncated_bytes;
  recovery.replayed_bytes = report.replayed_bytes;
  recovery.cut_from = report.truncated_from;
  recovery.segments_removed = report.segments_removed;
  recovery.indexes_rebuilt = report.indexes_rebuilt;
  recovery.reason = report.reason;
  recovery.damaged = report.damaged;
  return recovery;
}

}  // namespace

RecoveryResult collect_recovery_result(const DirectoryContext& context, const LogManager& logs) {
  RecoveryResult result;
  result.was_clean = context.start.clean;
  if (context.start.clean || context.options.read_only) {
    return result;
  }
  result.partitions.push_back(
      recovery_of(logs.metadata()->options().name, logs.metadata()->recovery()));
  logs.inspect([&result](const MetadataImage& /*image*/, const LogManager::OpenedMap& all) {
    for (const auto& [name, opened] : all) {
      if (opened.partition) {
        result.partitions.push_back(recovery_of(name, opened.partition->recovery()));
      } else {
        PartitionRecovery failed;
        failed.name = name;
        failed.failure = opened.failure;
        result.partitions.push_back(std::move(failed));
      }
    }
  });
  return result;
}

}  // namespace weir::log
