#pragma once

#include <weir/operators/internal/join_plan.h>
#include <weir/operators/internal/window_plan.h>

#include <cstdint>
#include <string_view>

// The compiled half of GroupedStream::join_asof().

namespace weir::internal {

struct AsofInput {
  GroupInput group;
  InputTypes types;
  StoreDeclaration rows;  // without a name
};

struct AsofPeriods {
  std::int64_t history_ms = 0;
  std::int64_t grace_ms = 0;
};

Handle add_asof_join(std::string_view name, const AsofInput& left, const AsofInput& right,
                     const JoinOutput& output, AsofPeriods periods);

}  // namespace weir::internal
