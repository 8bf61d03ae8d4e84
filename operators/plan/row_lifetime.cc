#include "operators/plan/row_lifetime.h"

#include <algorithm>

namespace weir::internal {
namespace {

bool keeps_rows_for_ever(const PlanNode& owner, const PlanStore& store) {
  if (owner.op == Operator::kAsofJoin || owner.op == Operator::kRolling) {
    return !store.is_buffer;
  }
  if (owner.stores.front() != store.name) {
    return false;
  }
  // A regrouped table keeps the row of a group that has lost its last member; a ranking does not.
  return owner.op == Operator::kAggregate || owner.op == Operator::kLimitedAggregate ||
         (owner.op == Operator::kTableAggregate && !store.has_paired_keys) ||
         (owner.op == Operator::kWindow && store.schema.retention_ms == INT64_MAX) ||
         (owner.op == Operator::kValidityJoin && owner.traits.time == TimeUse::kNone);
}

}  // namespace

std::int64_t row_lifetime_ms(const Plan& plan, const PlanStore& store) {
  std::int64_t lifetime_ms = store.row_lifetime_ms;
  for (const PlanNode& node : plan.nodes) {
    if (std::ranges::count(node.stores, store.name) == 0) {
      continue;
    }
    if (node.op == Operator::kExpiry) {
      return node.traits.grace_ms;
    }
    if (keeps_rows_for_ever(node, store)) {
      lifetime_ms = INT64_MAX;
    } else if (store.is_buffer) {
      lifetime_ms = std::max(lifetime_ms, node.traits.delay_ms);
    }
  }
  return lifetime_ms;
}

}  // namespace weir::internal
