#include "operators/task/precision_warnings.h"

#include "operators/plan/record_path.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace weir::internal {

PrecisionWarnings::PrecisionWarnings(const Plan& plan, NodeId source, TaskWarnings* warnings,
                                     const PrecisionWarnings* sibling)
    : plan_(&plan),
      source_(source),
      warnings_(warnings),
      latest_(sibling != nullptr ? sibling->latest_ : std::make_shared<std::vector<Latest>>()) {}

bool PrecisionWarnings::follows_later_record(ByteView key, ExactTime time) {
  latest_->resize(kSlots);
  const std::size_t hash = std::hash<ByteView>()(key);
  for (std::size_t probe = 0; probe < kProbesMax; ++probe) {
    Latest& latest = (*latest_)[(hash + probe) % kSlots];
    if (latest.time.timestamp != time.timestamp) {
      latest = {time, hash};
    }
    if (latest.key_hash == hash) {
      latest.time = std::max(latest.time, time);
      return time < latest.time;
    }
  }
  return false;
}

void PrecisionWarnings::check(const Flow& flow) {
  if (warnings_ == nullptr) {
    return;
  }
  if (!users_.has_value()) [[unlikely]] {
    users_ = time_users_of(*plan_, plan_->nodes[source_]);
  }
  const ExactTime time = flow.exact_time();
  for (std::vector<NodeId>& nodes = users_->of_milliseconds; time.nanos != 0 && !nodes.empty();
       nodes.pop_back()) {
    if (warnings_->is_first(nodes.back())) {
      WEIR_WARN(
          "{} compares event times in whole milliseconds, but those of the input are finer, so its "
          "results can differ from exact ones; confirm this with std::chrono::floor in the "
          "timestamp "
          "function, or replace a versioned table with join_asof() {}",
          operator_text(plan_->nodes[nodes.back()]), describe_timed_record(flow.record));
    }
  }
  if (!users_->of_order.has_value() || flow.source->key.is_null() ||
      !follows_later_record(flow.source->key.view(), time)) {
    return;
  }
  if (const NodeId node = *std::exchange(users_->of_order, std::nullopt);
      warnings_->is_first(node)) {
    WEIR_WARN(
        "{} receives a record after a later one of the same millisecond, because inputs are merged "
        "by whole milliseconds; if the order matters, use in_time_order() or join_asof() {}",
        operator_text(plan_->nodes[node]), describe_timed_record(flow.record));
  }
}

}  // namespace weir::internal
