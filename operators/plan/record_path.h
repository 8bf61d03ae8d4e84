#pragma once

#include "operators/plan/plan.h"

#include <vector>

// What the plan says about the way of a record.

namespace weir::internal {

// `node` and all that follow it in its sub-topology, as flags by id.
std::vector<bool> nodes_from(const Plan& plan, NodeId node);

// A node and those that its records come from, also through repartition topics.
std::vector<NodeId> upstream_of(const Plan& plan, NodeId id);

// Whether the source reads a repartition topic for operators that only count.
bool is_only_counted(const Plan& plan, const PlanNode& source);

// Whether all that follows the node is one count without windows, to which no order matters.
bool feeds_plain_count(const Plan& plan, const PlanNode& node);

// Whether the records of `node` are merged or joined with others, or share a store with them.
bool meets_other_input(const Plan& plan, NodeId node);

// The nodes that receive the node's records, also through a topic, or that read its stores.
std::vector<NodeId> nodes_fed_by(const Plan& plan, const PlanNode& node);

// Names an operator in a message.
std::string operator_text(const PlanNode& node);

}  // namespace weir::internal
