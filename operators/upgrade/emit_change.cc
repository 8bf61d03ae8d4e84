#include "operators/upgrade/emit_change.h"

#include "operators/commit/log_scan.h"
#include "operators/migrate/earlier_plans.h"
#include "operators/plan/graph.h"

#include <weir/operators/internal/finished_input.h>
#include <weir/operators/internal/window_node.h>

#include <fmt/format.h>

namespace weir::internal {

RecordedEmit emit_of(const Plan& plan, const std::string& store) {
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    const PlanNode& node = plan.nodes[id];
    if (!has_windows_in(node, store)) {
      continue;
    }
    if (node.windows->emit == Emit::kOnClose) {
      return RecordedEmit::kOnClose;
    }
    const bool feeds_state = any_node(
        plan, downstream(plan, id, kAcrossTopics),
        [&node](const PlanNode& other) { return &other != &node && !other.is_stateless(); });
    return feeds_state || plan.store(store).schema.kind == state::StoreKind::kSession
               ? RecordedEmit::kRevisedOnUpdate
               : RecordedEmit::kOnUpdate;
  }
  return RecordedEmit::kUnknown;
}

Result<EmitChange> check_emit_change(Backend& log, const Plan& plan, const RecordedPlan& recorded,
                                     const RecordedState& before, const RecordedState& after) {
  if (after.emit == before.emit || after.emit == RecordedEmit::kUnknown) {
    return EmitChange();
  }
  WEIR_TRY_ASSIGN(const bool has_rows, has_live_entries(log, before.changelog));
  WEIR_TRY_ASSIGN(const bool is_closed,
                  has_finished_input(log.admin(), before.group, before.sources));
  if (!has_rows || is_closed) {
    return EmitChange();
  }
  RecordedEmit emit = before.emit;
  if (emit == RecordedEmit::kUnknown) {
    const ContinuedWindows windows{before.changelog, before.schema, after.name, after.emit};
    WEIR_TRY_ASSIGN(emit, infer_emit(log, plan, recorded, windows));
  }
  if (emit == RecordedEmit::kUnknown) {
    return EmitChange{
        .warning = fmt::format(
            "the previous version of Weir did not record when store {} emits its windows; if this "
            "deployment adds or removes Emit::kOnClose there, reset the application, or its open "
            "windows are repeated or lost",
            before.name)};
  }
  const bool emits_on_close = after.emit == RecordedEmit::kOnClose;
  if (emit != (emits_on_close ? RecordedEmit::kRevisedOnUpdate : RecordedEmit::kOnClose)) {
    return EmitChange();
  }
  return EmitChange{fmt::format(
      "Emit::kOnClose was {}. Undo the change, close the windows by running the previous program "
      "with "
      "--finish, accept that with weir.upgrade.accept=keep:{}",
      emits_on_close ? "added, so the final results of its open windows would not replace the "
                       "updates that they have emitted"
                     : "removed, so an open window that gets no further record would never be "
                       "emitted",
      before.name)};
}

}  // namespace weir::internal
