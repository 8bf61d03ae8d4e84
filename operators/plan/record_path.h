#pragma once

#include "operators/plan/plan.h"

#include <set>
#include <string>

// What the plan says about the way of a record.

namespace weir::internal {

// Whether the node has children, and they use of a value only whether it is null.
bool has_only_counts_behind(const Plan& plan, const PlanNode& node);

// Whether the source reads a repartition topic for operators that only count.
bool is_only_counted(const Plan& plan, const PlanNode& source);

// Whether all that follows the node is one count without windows, to which no order matters.
bool feeds_plain_count(const Plan& plan, const PlanNode& node);

// Whether the records of `node` are merged or joined with others, or share a store with them.
bool meets_other_input(const Plan& plan, NodeId node);

// Whether the node's records reach suppress() until windows close, within its task.
bool feeds_final_suppress(const Plan& plan, NodeId id);

// The stores that follow an Operator::kPartitionClaim in its task.
std::set<std::string> stores_behind_claims(const Plan& plan);

// Names an operator in a message.
std::string operator_text(const PlanNode& node);

}  // namespace weir::internal
