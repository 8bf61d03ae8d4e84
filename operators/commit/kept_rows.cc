#include "operators/commit/log_scan.h"
#include "operators/plan/time_plan.h"

#include <weir/operators/internal/kept_rows.h>
#include <weir/operators/timer_store.h>
#include <weir/runtime/endian.h>
#include <weir/state/row_key.h>

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>

namespace weir::internal {
namespace {

// The partitions of a busy application stop at slightly different times.
constexpr std::int64_t kOverdueMarginMs = 3'600'000;

Result<Timestamp> latest_task_time(Backend& log, const ApplicationPlan& plan) {
  WEIR_TRY_ASSIGN(const auto commits, log.admin().group_offsets(plan.application_id));
  std::map<TopicPartition, CommittedInput> inputs;
  for (const auto& [partition, committed] : commits) {
    inputs[partition].metadata = committed.metadata;
  }
  Timestamp latest = kNoTimestamp;
  for (const TaskTime& task : committed_task_times(plan, inputs)) {
    latest = std::max(latest, task.event_time);
  }
  return latest;
}

bool has_event_timers(const ApplicationPlan::Store& store) {
  return store.schema.parameters == timer_schema(TimerClock::kEventTime).parameters;
}

// Nullopt if only the program or a tombstone deletes rows.
std::optional<std::int64_t> longest_row_life_ms(const ApplicationPlan::Store& store) {
  const state::StoreSchema& schema = store.schema;
  if (store.row_lifetime_ms > 0 || has_event_timers(store)) {
    return store.row_lifetime_ms;
  }
  if (!schema.is_timed() || schema.kind == state::StoreKind::kVersioned ||
      schema.retention_ms >= INT64_MAX / 4) {
    return std::nullopt;
  }
  // The store's time is the start of its last window, and it deletes after each quarter.
  return add_or_max((2 * schema.retention_ms) + (schema.retention_ms / 4),
                    schema.extra_retention_ms);
}

// The time of its first row that is before `limit`.
Result<std::optional<Timestamp>> find_row_before(Backend& log, const TopicPartition& changelog,
                                                 const ApplicationPlan::Store& store,
                                                 Timestamp limit) {
  const std::size_t suffix =
      has_event_timers(store) ? state::changelog_suffix_size(store.schema.kind) : 0;
  std::optional<Timestamp> found;
  const auto visit = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    const ByteView key = record.key.view_or_empty();
    const Timestamp time = suffix == 0 || key.size() < suffix
                               ? record.timestamp
                               : load_be<Timestamp>(key.substr(key.size() - suffix).data());
    if (!record.value.is_null() && time < limit) {
      found = time;
    }
    return !found.has_value();
  };
  WEIR_TRY(scan_committed(log, changelog, Offset(0), visit).status());
  return found;
}

std::string why_rows_are_kept(const ApplicationPlan::Store& store, Timestamp row_time) {
  if (store.row_lifetime_ms != INT64_MAX) {
    return fmt::format(
        "store {} has expired rows, such as one of {}; only a later record that reaches the store "
        "in this partition deletes them, so send one and erase again",
        store.name, event_time_text(row_time));
  }
  if (store.name.ends_with("-history") && store.key_layout.starts_with("pair<")) {
    return fmt::format(
        "store {} keeps the last value of each key until a tombstone has reached the join and has "
        "left its history; repeat tombstones that version 0.6 has read",
        store.name);
  }
  return fmt::format(
      "the rows of store {} do not expire, and tombstones in the input do not delete them; use "
      "expire_after(), bounded windows or joins, or reset the application",
      store.name);
}

}  // namespace

Result<std::vector<KeptRows>> find_kept_rows(Backend& log, const ApplicationPlan& plan) {
  std::vector<KeptRows> kept;
  WEIR_TRY_ASSIGN(const Timestamp now, latest_task_time(log, plan));
  for (const ApplicationPlan::Store& store : plan.stores) {
    const std::optional<std::int64_t> life_ms = longest_row_life_ms(store);
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(log.admin(), store.changelog_topic));
    if (!life_ms.has_value() || !topic.has_value()) {
      continue;
    }
    const Timestamp limit = *life_ms == INT64_MAX ? INT64_MAX
                                                  : std::max<Timestamp>(now, 0) -
                                                        add_or_max(*life_ms, kOverdueMarginMs);
    for (std::int32_t p = 0; p < topic->partitions; ++p) {
      const TopicPartition changelog{store.changelog_topic, PartitionId(p)};
      WEIR_TRY_ASSIGN(const std::optional<Timestamp> time,
                      find_row_before(log, changelog, store, limit));
      if (time.has_value()) {
        kept.push_back({changelog, why_rows_are_kept(store, *time)});
      }
    }
  }
  return kept;
}

}  // namespace weir::internal
