#include "operators/app/stale_rows.h"

#include "operators/commit/log_scan.h"
#include "operators/plan/graph.h"

#include <weir/runtime/commit_metadata.h>

#include <charconv>
#include <set>

namespace weir::internal {
namespace {

// The store that has the topic's keys byte for byte; null if there is none. Formats with a syntax or
// a schema can spell one key in several ways.
const PlanStore* find_table_store(const Plan& plan, const std::string& topic) {
  for (const NodeId source : topic_ends(plan, topic, NodeKind::kSource)) {
    const PlanNode& node = plan.nodes[source];
    for (const NodeId child : node.children) {
      const PlanNode& table = plan.nodes[child];
      if (table.op != Operator::kTable || table.stores.empty() || table.parents.size() != 1 ||
          node.topics.size() != 1 || node.input.has_context_keys) {
        continue;
      }
      const PlanStore& store = plan.store(table.stores.front());
      const std::string& key = store.layout.key;
      if (!store.schema.is_timed() && !key.contains("json") && !key.contains("avro") &&
          !key.contains("proto")) {
        return &store;
      }
    }
  }
  return nullptr;
}

// An unread tombstone is not older than the last record that was processed.
Result<bool> may_have_lost_tombstones(Admin& admin, const TableInput& input, Timestamp now) {
  const auto settings = admin.topic_settings(input.topic.name);
  if (!settings.ok()) {
    return settings.error().code() == Errc::kUnauthorized ? Result<bool>(false) : settings.error();
  }
  std::string policy;
  std::int64_t retention_ms = 0;
  for (const TopicSetting& setting : *settings) {
    if (setting.name == "cleanup.policy") {
      policy = setting.value;
    } else if (setting.name == "delete.retention.ms") {
      std::from_chars(setting.value.data(), setting.value.data() + setting.value.size(),
                      retention_ms);
    }
  }
  const Result<CommitMetadata> metadata = decode_commit_metadata(input.committed.metadata);
  const Timestamp time = metadata.ok() ? metadata->partition_time : kNoTimestamp;
  // Keys also vanish by retention, after they were read.
  return policy.contains("compact") && input.offsets.log_start == Offset(0) &&
         (time == kNoTimestamp || time <= now - retention_ms);
}

Result<bool> has_unread_hole(Backend& log, const TableInput& input) {
  Offset next = input.committed.offset;
  const auto follows = [&next](PartitionId /*partition*/,
                               const RecordView& record) -> Result<bool> {
    if (record.offset != next) {
      return false;
    }
    next = Offset(next.value() + 1);
    return true;
  };
  WEIR_TRY(scan_committed(log, {input.topic.name, input.partition}, next, follows).status());
  return next < input.offsets.last_stable;
}

}  // namespace

Result<std::optional<std::int64_t>> count_stale_rows(Backend& log, const Plan& plan,
                                                     const std::string& application_id,
                                                     const TableInput& input, Timestamp now) {
  const std::optional<std::int64_t> unknown;
  const PlanStore* store = find_table_store(plan, input.topic.name);
  if (store == nullptr || input.committed.offset >= input.offsets.last_stable) {
    return unknown;
  }
  WEIR_TRY_ASSIGN(const bool is_suspect, may_have_lost_tombstones(log.admin(), input, now));
  WEIR_TRY_ASSIGN(const bool has_hole,
                  is_suspect ? has_unread_hole(log, input) : Result<bool>(false));
  if (!has_hole) {
    return unknown;
  }
  const std::string name = internal_topic_name(application_id, changelog_name(store->name));
  WEIR_TRY_ASSIGN(const auto changelog, describe_if_exists(log.admin(), name));
  if (!changelog.has_value() || changelog->partitions != input.topic.partitions) {
    return unknown;
  }
  std::set<std::string> keys;
  const auto insert = [&keys](PartitionId /*partition*/, const RecordView& row) -> Result<bool> {
    keys.emplace(row.key.view_or_empty());
    return true;
  };
  const auto erase = [&keys](PartitionId /*partition*/, const RecordView& row) -> Result<bool> {
    keys.erase(std::string(row.key.view_or_empty()));
    return !keys.empty();
  };
  WEIR_TRY(scan_live_partition(log, {name, input.partition}, Offset(0), insert).status());
  // After a split of the tasks, the records of a row can be in another partition.
  for (std::int32_t i = 0; i < input.topic.partitions && !keys.empty(); ++i) {
    const PartitionId partition((input.partition.value() + i) % input.topic.partitions);
    WEIR_TRY(scan_committed(log, {input.topic.name, partition}, Offset(0), erase).status());
  }
  return std::optional(static_cast<std::int64_t>(keys.size()));
}

}  // namespace weir::internal
