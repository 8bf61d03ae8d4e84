#include "operators/upgrade/processed_input.h"

#include "operators/upgrade/plan_comparison.h"

#include <fmt/format.h>

namespace weir::internal {

Result<std::string> find_processed_input(Admin& admin, const RecordedPlan& before,
                                         const RecordedPlan& after, const std::string& name) {
  for (const auto& [topic, groups] : groups_by_topic(before)) {
    const auto use = after.inputs.find(topic);
    if (use == after.inputs.end() || !use->second.states.contains(name)) {
      continue;
    }
    for (const std::string& group : groups) {
      WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, admin.group_offsets(group));
      for (const auto& [partition, committed] : commits) {
        if (partition.topic == topic && committed.offset > Offset(0)) {
          return fmt::format("the records of {} before offset {}", partition.to_string(),
                             committed.offset.value());
        }
      }
    }
  }
  return std::string();
}

}  // namespace weir::internal
