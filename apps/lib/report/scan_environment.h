#pragma once

#include "apps/lib/report/merged_reader.h"

#include <weir/runtime/backend.h>

#include <span>
#include <string>
#include <vector>

namespace weir {
class SchemaRegistry;
namespace log {
class LogSurvey;
}
}  // namespace weir

namespace weir::report {

// What reading records needs. Everything is borrowed.
struct ScanEnvironment {
  Backend& log;
  // Finds the offline partitions of a cluster, for which Admin would wait, and the ids of a remote
  // log's topics. May be null.
  log::LogSurvey* survey = nullptr;
  SchemaRegistry* registry = nullptr;  // null: schemas are not used
  IsCancelled is_cancelled = {};

  bool is_stopping() const { return is_cancelled && is_cancelled(); }
  // As Admin's, but with the topic id from `survey` if only that knows it.
  Result<TopicDescription> describe_topic(const std::string& name) const;
  // One result for each partition, so that an offline one does not hide the others.
  std::vector<Result<PartitionOffsets>> offsets_of(
      std::span<const TopicPartition> partitions) const;
  // Fails at once if a partition of the topic is offline.
  Status check_online(const TopicDescription& topic) const;
};

std::vector<TopicPartition> topic_partitions(const TopicDescription& topic);

}  // namespace weir::report
