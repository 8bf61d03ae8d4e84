#pragma once

#include "operators/plan/plan.h"

// Which updates of a table reach the operators behind it.

namespace weir::internal {

// Whether the node is an end of a topic that pre_aggregate() writes.
bool reads_partial_aggregates(const Plan& plan, const PlanNode& node);

// Whether each row of the table is written once.
bool has_final_rows(const Plan& plan, NodeId table);

// Whether a record cache or pre_aggregate() at or before the node can merge its records, and delay
// them until a commit.
bool may_merge_updates(const Plan& plan, NodeId id);

// Has the node and the tables before it forward every update, in event-time order.
void bypass_caches_before(Plan& plan, NodeId id);

// Does that wherever a filter, a function or an aggregation behind to_stream() would miss an update.
void bypass_caches_before_inspections(Plan& plan);

// Does that wherever a late update would change the results of an operator that takes a table.
void bypass_caches_before_timed_readers(Plan& plan);

// Errors: kInvalidConfig if an aggregation or a join takes the updates of a table as events, and the
// program has not declared that.
Status refuse_updates_as_events(const Plan& plan);

}  // namespace weir::internal
