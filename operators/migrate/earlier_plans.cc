#include "operators/migrate/earlier_plans.h"

#include "operators/commit/log_scan.h"
#include "operators/plan/graph.h"

#include <weir/state/serde.h>

#include <algorithm>
#include <optional>

namespace weir::internal {
namespace {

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

}  // namespace

Status complete_plan(Admin& admin, RecordedPlan& plan) {
  for (const RecordedPlan::SubTopology& reader : plan.sub_topologies) {
    for (const std::string& name : reader.source_topics) {
      const auto writes_it = [&](const auto& writer) {
        return std::ranges::count(writer.sink_topics, name) > 0;
      };
      if (plan.find_source(name) == nullptr && plan.find_repartition(name) == nullptr &&
          std::ranges::any_of(plan.sub_topologies, writes_it)) {
        WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(admin, name));
        plan.repartitions.push_back({name, "", "", topic ? topic->partitions : 0});
      }
    }
  }
  return {};
}

// Version 0.1 had no declared versions, and a name like "bool" was a program's own serde.
bool matches_serde_name(const std::string& recorded, const std::string& serde,
                        const std::string& layout) {
  const bool existed = layout == named_layout(serde) || layout.starts_with("aggregate<") ||
                       layout.starts_with("protobuf<") || layout.starts_with("json<");
  return recorded.empty() || (recorded == serde && existed && !layout.contains('@'));
}

Result<RecordedEmit> infer_emit(Backend& log, const Plan& plan, const RecordedPlan& recorded,
                                const ContinuedWindows& windows) {
  const state::StoreSchema& schema = windows.recorded_schema;
  if (schema.kind == state::StoreKind::kSession) {  // only updates merge closed sessions
    return schema.extra_retention_ms > 0 ? RecordedEmit::kRevisedOnUpdate : RecordedEmit::kOnClose;
  }
  const std::string output = table_output_of(plan, windows.store);
  const bool was_written = std::ranges::any_of(recorded.sub_topologies, [&](const auto& part) {
    return std::ranges::count(part.sink_topics, output) > 0;
  });
  if (!was_written) {
    return RecordedEmit::kUnknown;
  }
  WEIR_TRY_ASSIGN(const auto has_row, has_newest_row(log, output, windows.recorded_changelog));
  // emit_on_change() or a recreated topic also lack the row, so that is no reason to refuse.
  if (!has_row.has_value() || (!*has_row && windows.emit != RecordedEmit::kOnClose)) {
    return RecordedEmit::kUnknown;
  }
  return *has_row ? RecordedEmit::kOnUpdate : RecordedEmit::kOnClose;
}

}  // namespace weir::internal
