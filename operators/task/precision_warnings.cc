#include "operators/task/precision_warnings.h"

#include "operators/plan/record_path.h"

#include <weir/runtime/logger.h>

namespace weir::internal {

void PrecisionWarnings::check(const Flow& flow) {
  if (warnings_ == nullptr) {
    return;
  }
  if (!unreported_.has_value()) [[unlikely]] {
    unreported_ = time_users_of(*plan_, plan_->nodes[source_]).of_milliseconds;
  }
  for (std::vector<NodeId>& nodes = *unreported_; !nodes.empty(); nodes.pop_back()) {
    if (warnings_->is_first(nodes.back())) {
      WEIR_WARN(
          "{} compares event times in whole milliseconds, but those of the input are finer, so its "
          "results can differ from exact ones; confirm this with std::chrono::floor in the "
          "timestamp "
          "function, or replace a versioned table with join_asof() {}",
          operator_text(plan_->nodes[nodes.back()]), describe_timed_record(flow.record));
    }
  }
}

}  // namespace weir::internal
