#pragma once

#include "operators/instances/tasks_topic.h"
#include "operators/plan/plan.h"
#include "operators/task/task_id.h"

#include <weir/runtime/backend.h>
#include <weir/runtime/result.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace weir::internal {

struct KnownTopic {
  Uuid id;
  std::int32_t partitions = 0;
  // Of an input that others write: task p reads the partitions whose number modulo this is p.
  std::int32_t families = 0;

  std::int32_t tasks() const { return families > 0 ? families : partitions; }
};
// By name on the log.
using KnownTopics = std::map<std::string, KnownTopic>;

// How a plan lies on the topics that there are.
struct TopicPlan {
  std::vector<std::int32_t> tasks;          // by sub-topology; 0: waits for an input topic
  std::vector<TopicSpec> internal_topics;   // including those that exist
  std::vector<std::string> missing_inputs;  // user topics that do not exist
  // By sub-topology: source topics on the log with their families (empty while it waits).
  std::vector<std::map<std::string, std::int32_t>> inputs;

  std::vector<TaskId> task_ids() const;
};

// Partition counts and settings that the internal topics should have. Pure. A repartition topic
// without an explicit count keeps its own, or takes that of the state that it feeds or of the topics
// that it is joined with.
// Errors: kInvalidConfig: two counts that must be equal are not; names both topics.
Result<TopicPlan> plan_topics(const Plan& plan, const std::string& application_id,
                              const KnownTopics& known, const std::string& durability);

}  // namespace weir::internal
