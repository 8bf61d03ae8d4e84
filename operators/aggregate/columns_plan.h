#pragma once

#include <weir/operators/internal/column_list.h>
#include <weir/operators/internal/plan_builder.h>

#include <string_view>

namespace weir::internal {

// Reports the mistakes that no operator accepts.
void check_columns(PlanBuilder& plan, std::string_view store, const ColumnSummary& columns);

}  // namespace weir::internal
