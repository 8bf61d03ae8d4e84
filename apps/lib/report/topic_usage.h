#pragma once

#include "apps/lib/report/json.h"
#include "apps/lib/report/log_access.h"

#include <optional>
#include <span>
#include <string>
#include <vector>

namespace weir::report {

// All partitions of one topic, in order. Never empty.
using TopicPartitions = std::span<const log::PartitionState>;

// Requires: `states` is sorted.
std::vector<TopicPartitions> split_by_topic(std::span<const log::PartitionState> states);
inline const std::string& topic_name(TopicPartitions topic) {
  return topic[0].name.topic;  // clang 22 takes front() for a reference into the span itself
}
// The pointers that LogSurvey takes.
std::vector<const log::PartitionState*> partition_pointers(std::span<const TopicPartitions> topics);

struct PartitionUsage {
  const log::PartitionState* state = nullptr;
  std::optional<Offset> start = {};  // both offsets are known, or neither
  std::optional<Offset> end = {};
  std::optional<Offset> local_start = {};
  std::optional<std::int64_t> size_bytes = {};  // on the leader
  std::string error = {};                       // why the offsets are unknown
};
using TopicUsage = std::vector<PartitionUsage>;

// The offsets and sizes of each topic. Adds to `warnings` what could not be read.
std::vector<TopicUsage> measure_topics(log::LogSurvey& survey,
                                       std::span<const TopicPartitions> topics,
                                       std::vector<std::string>& warnings);
void measure_local_starts(log::LogSurvey& survey, std::span<PartitionUsage> partitions);

// The topic's sums. Requires: `topic` is not empty.
Json topic_usage_json(const TopicUsage& topic);
Json partition_usage_json(const PartitionUsage& partition);

}  // namespace weir::report
