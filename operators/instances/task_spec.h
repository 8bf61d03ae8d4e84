#pragma once

#include "operators/task/task_id.h"

#include <weir/runtime/record.h>

#include <vector>

namespace weir::internal {

struct TaskSpec {
  TaskId id;
  std::vector<TopicPartition> inputs;  // on the log; of each family only the first partition
  // Stands for the task in the group: an input, or that partition of the input's tasks topic.
  TopicPartition lead = {};
  bool has_state = false;
};

}  // namespace weir::internal
