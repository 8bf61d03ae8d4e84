#include "operators/plan/ordered_stages.h"
#include "operators/plan/plan.h"

#include <weir/operators/internal/optimize.h>

#include <fmt/format.h>

#include <string_view>

namespace weir::internal {
namespace {

std::string_view name_of(Pass pass) {
  switch (pass) {
    case Pass::kWaves:
      return "in memory";
    case Pass::kDirectCalls:
      return "direct calls";
    case Pass::kKeyedInput:
      return "input divided by key";
    case Pass::kPackedRows:
      return "packed rows";
    case Pass::kOmittedValues:
      return "omitted values";
    case Pass::kCombinedCounts:
      return "combined counts";
    case Pass::kHeldObjects:
      return "held objects";
    case Pass::kPanes:
      break;
  }
  return "panes";
}

std::string lines_of(const std::vector<PassChoice>& choices) {
  std::string text;
  for (const PassChoice& choice : choices) {
    text += fmt::format("  {}{}{}: {}; {}\n", name_of(choice.pass),
                        choice.subject.empty() ? "" : " for ", choice.subject,
                        choice.is_taken ? "yes" : "no", choice.reason);
  }
  return text;
}

}  // namespace

std::string explain(const ExecutionPlan& given, const AppOptions& options) {
  const ExecutionPlan plan = optimize(with_ordered_stages(given.topology, options), options);
  const std::string choices = lines_of(given.choices) + lines_of(plan.choices);
  return describe_plan(plan.topology.plan()) + "Optimizations:\n" +
         (choices.empty() ? "  none is needed\n" : choices);
}

}  // namespace weir::internal
