#include "operators/upgrade/downgrade.h"

#include "operators/commit/log_scan.h"
#include "operators/upgrade/offset_handover.h"
#include "operators/upgrade/plan_comparison.h"

#include <weir/runtime/commit_metadata.h>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <vector>

namespace weir::internal {
namespace {

// An open transaction hides the committed records after it.
Result<bool> is_read_completely(Backend& log, const std::string& group, const std::string& name) {
  WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(log.admin(), name));
  for (std::int32_t p = 0; topic && p < topic->partitions; ++p) {
    WEIR_TRY_ASSIGN(const PartitionOffsets at, log.admin().offsets({name, PartitionId(p)}));
    if (at.last_stable < at.high_watermark) {
      return false;
    }
  }
  WEIR_TRY_ASSIGN(const bool is_unread, has_unread_records(log, group, name));
  return !is_unread;
}

// Version 0.2 would keep the progress of quiet partitions, which is outdated after the next upgrade.
Status remove_ordering_progress(Backend& log, const std::string& group) {
  WEIR_TRY_ASSIGN(std::vector<PartitionOffset> offsets, log.admin().group_offsets(group));
  std::vector<PartitionOffset> changed;
  for (auto& [partition, committed] : offsets) {
    Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
    if (metadata.ok() && !metadata->order.empty()) {
      metadata->order.clear();
      committed.metadata = encode_commit_metadata(*metadata);
      changed.emplace_back(partition, committed);
    }
  }
  if (changed.empty()) {
    return {};
  }
  WEIR_TRY_ASSIGN(const std::unique_ptr<Group> writer, log.make_group(group));
  return writer->commit(changed);
}

}  // namespace

Status check_no_families(Backend& log, const RecordedPlan& plan) {
  if (!plan.reads_families) {
    return {};
  }
  std::vector<std::string> grown;
  for (const RecordedPlan::SourceTopic& input : plan.source_topics) {
    WEIR_TRY_ASSIGN(const auto topic, describe_if_exists(log.admin(), input.name));
    if (!topic || topic->partitions > input.partitions) {
      grown.push_back(input.name);
    }
  }
  return Error(Errc::kLocked,
               fmt::format("application {} cannot be downgraded: an input has more partitions than "
                           "tasks; nothing was changed. Run it with weir.upgrade.accept=split:{} "
                           "first, or reset it",
                           plan.application_id, fmt::join(grown, ",split:")));
}

Status check_drained(Backend& log, const RecordedPlan& plan) {
  WEIR_TRY_ASSIGN(const bool is_paused, has_paused_release(log, plan));
  if (is_paused) {
    return Error(Errc::kLocked,
                 fmt::format("application {} cannot be downgraded: it ended during a large "
                             "release; nothing was changed. Run it and stop it cleanly",
                             plan.application_id));
  }
  for (const auto& [topic, groups] : groups_by_topic(plan)) {
    if (plan.find_repartition(topic) == nullptr) {
      continue;
    }
    for (const std::string& group : groups) {
      WEIR_TRY_ASSIGN(const bool is_read, is_read_completely(log, group, topic));
      if (!is_read) {
        return Error(Errc::kLocked,
                     fmt::format("application {0} cannot be downgraded: repartition topic {1} has "
                                 "unread records; nothing was changed. Stop its producers, run it "
                                 "until `weir app describe {0}` shows no lag, and stop it",
                                 plan.application_id, topic));
      }
    }
  }
  return {};
}

Status downgrade_in_log(Backend& log, PlanRegistry& registry, RecordedPlan plan) {
  WEIR_TRY(remove_ordering_progress(log, plan.application_id));
  for (const RecordedPlan::Lanes& lanes : plan.lanes) {
    WEIR_TRY(remove_ordering_progress(log, lanes.group));
  }
  plan.is_ordered = false;
  plan.allows_pauses = false;
  plan.allows_origins = false;
  return registry.put_plan(plan);
}

}  // namespace weir::internal
