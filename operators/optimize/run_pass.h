#pragma once

#include <weir/operators/internal/optimize.h>

#include <optional>
#include <string>
#include <utility>

namespace weir::internal {

// Why a pass does not apply; nothing if it does.
using Obstacle = std::optional<std::string>;

// Calls `apply` unless the pass is turned off, and records the outcome. `choice` has the reason for
// taking the pass. Returns whether it is taken.
template <class Apply>
bool run_pass(ExecutionPlan& plan, const AppOptions& options, PassChoice choice, Apply apply) {
  const Obstacle obstacle = options.passes.has(choice.pass) ? apply() : "it is turned off";
  choice.is_taken = !obstacle.has_value();
  choice.reason = obstacle.value_or(choice.reason);
  return plan.choices.emplace_back(std::move(choice)).is_taken;
}

}  // namespace weir::internal
