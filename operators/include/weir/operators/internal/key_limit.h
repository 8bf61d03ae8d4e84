#pragma once

#include <weir/operators/internal/plan_builder.h>

#include <cstddef>

namespace weir::internal {

// Makes the aggregation `node` evict its least recently updated keys beyond `keys_max` per task.
void limit_keys(PlanBuilder& plan, NodeId node, std::size_t keys_max);

}  // namespace weir::internal
