#include "operators/upgrade/emit_change.h"

#include "operators/commit/log_scan.h"
#include "operators/plan/graph.h"

#include <weir/operators/internal/finished_input.h>
#include <weir/operators/internal/window_node.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::internal {
namespace {

bool has_windows_in(const PlanNode& node, const std::string& store) {
  return node.windows != nullptr && !node.stores.empty() && node.stores.front() == store;
}

// A topic that gets every row of the store as it is emitted; empty if there is none.
std::string table_output_of(const Plan& plan, const std::string& store) {
  const auto may_omit_rows = [](const PlanNode& node) {
    return node.op != Operator::kToStream && node.op != Operator::kMapValues &&
           node.op != Operator::kCogroupMerge;
  };
  for (NodeId id = 0; id < plan.nodes.size(); ++id) {
    if (plan.nodes[id].output.writes_table &&
        any_node(plan, upstream(plan, id, kWithinTask, may_omit_rows),
                 [&store](const PlanNode& node) { return has_windows_in(node, store); })) {
      return plan.nodes[id].topics.front();
    }
  }
  return {};
}

// Only a window that emits updates has written a result as new as the store's newest row. Returns
// nullopt if the topic may have lost records.
Result<std::optional<bool>> has_newest_row(Backend& log, const std::string& output,
                                           const std::string& changelog) {
  Timestamp newest = 0;
  WEIR_TRY(scan_live_entries(log, changelog, [&newest](PartitionId, const RecordView& row) {
             newest = std::max(newest, row.timestamp);
             return true;
           }).status());
  WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(log.admin(), output));
  bool is_whole = true;
  for (std::int32_t i = 0; topic.has_value() && i < topic->partitions; ++i) {
    const TopicPartition partition{output, PartitionId(i)};
    const Result<std::optional<Offset>> found = log.admin().offset_for_time(partition, newest);
    WEIR_TRY(found.status());
    if (found->has_value()) {
      return std::optional(true);
    }
    WEIR_TRY_ASSIGN(const PartitionOffsets offsets, log.admin().offsets(partition));
    is_whole = is_whole && offsets.log_start == Offset(0);
  }
  return topic.has_value() && is_whole ? std::optional(false) : std::nullopt;
}

// Versions up to 0.6 did not record it.
Result<RecordedEmit> infer_emit(Backend& log, const Plan& plan, const RecordedPlan& recorded,
                                const RecordedState& before, const RecordedState& after) {
  if (before.schema.kind == state::StoreKind::kSession) {  // only updates merge closed sessions
    return before.schema.extra_retention_ms > 0 ? RecordedEmit::kRevisedOnUpdate
                                                : RecordedEmit::kOnClose;
  }
  const std::string output = table_output_of(plan, after.name);
  const bool was_written = std::ranges::any_of(recorded.sub_topologies, [&](const auto& part) {
    return std::ranges::count(part.sink_topics, output) > 0;
  });
  if (!was_written) {
    return RecordedEmit::kUnknown;
  }
  WEIR_TRY_ASSIGN(const auto has_row, has_newest_row(log, output, before.changelog));
  // emit_on_change() or a recreated topic also lack the row, so that is no reason to refuse.
  if (!has_row.has_value() || (!*has_row && after.emit != RecordedEmit::kOnClose)) {
    return RecordedEmit::kUnknown;
  }
  return *has_row ? RecordedEmit::kOnUpdate : RecordedEmit::kOnClose;
}

}  // namespace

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
  WEIR_TRY_ASSIGN(const RecordedEmit emit, before.emit == RecordedEmit::kUnknown
                                               ? infer_emit(log, plan, recorded, before, after)
                                               : Result<RecordedEmit>(before.emit));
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
