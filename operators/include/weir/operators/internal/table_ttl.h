#pragma once

#include <weir/operators/internal/plan_builder.h>

#include <chrono>

namespace weir::internal {

// Adds an operator that deletes expired rows from the table's own store.
void add_table_ttl(const Handle& table, std::chrono::milliseconds ttl);

}  // namespace weir::internal
