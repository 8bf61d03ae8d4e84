#include "operators/upgrade/offset_handover.h"

#include "operators/commit/log_scan.h"
#include "operators/task/input_progress.h"

#include <weir/runtime/commit_metadata.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <map>

namespace weir::internal {
namespace {

// Lanes, and readers of an ordered topic, can have finished records above the committed offset.
bool has_finished_records_above(const CommittedOffset& committed) {
  const Result<CommitMetadata> metadata = decode_commit_metadata(committed.metadata);
  if (!metadata.ok()) {
    return false;
  }
  const std::optional<InputProgress> progress = decode_input_progress(metadata->order);
  return !metadata->lane_map.empty() || metadata->processors.contains("session-lane-map") ||
         (progress.has_value() && !progress->cursor.empty());
}

}  // namespace

Result<bool> has_paused_release(Backend& log, const RecordedPlan& plan) {
  WEIR_TRY_ASSIGN(const auto offsets, log.admin().group_offsets(plan.application_id));
  return std::ranges::any_of(offsets, [](const PartitionOffset& offset) {
    return progress_of(offset.second).has_paused_release;
  });
}

Result<bool> OffsetHandover::has_records(const TopicPartition& partition, Offset from,
                                         Offset to) const {
  bool found = false;
  const auto first = [&](PartitionId /*partition*/, const RecordView& record) -> Result<bool> {
    found = record.offset < to;
    return false;
  };
  WEIR_TRY(scan_committed(log_, partition, from, first).status());
  return found;
}

Result<bool> OffsetHandover::prepare() {
  std::map<TopicPartition, std::vector<CommittedOffset>> by_partition;
  for (const std::string& group : change_.before) {
    WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, log_.admin().group_offsets(group));
    for (const auto& [partition, committed] : commits) {
      if (partition.topic == change_.topic) {
        by_partition[partition].push_back(committed);
      }
    }
  }
  bool is_exact = true;
  for (auto& [partition, commits] : by_partition) {
    WEIR_TRY_ASSIGN(const PartitionOffsets log, log_.admin().offsets(partition));
    commits.resize(change_.before.size(), {log.log_start, kNoLeaderEpoch, {}});
    std::ranges::sort(commits, {}, [](const CommittedOffset& one) { return one.offset.value(); });
    WEIR_TRY_ASSIGN(const bool differ,
                    has_records(partition, commits.front().offset, commits.back().offset));
    is_exact = is_exact && !differ && std::ranges::none_of(commits, has_finished_records_above);
    offsets_.push_back({partition, {commits.front().offset, commits.front().leader_epoch, {}}});
  }
  return is_exact;
}

Status OffsetHandover::commit() const {
  for (const std::string& name : change_.after) {
    if (!change_.before.contains(name) && !offsets_.empty()) {
      WEIR_TRY_ASSIGN(const std::unique_ptr<Group> group, log_.make_group(name));
      WEIR_TRY(group->commit(offsets_));
      WEIR_INFO("group continues at the previous program's offsets group={} topic={}", name,
                change_.topic);
    }
  }
  return {};
}

Status OffsetHandover::release() const {
  std::vector<TopicPartition> partitions;
  partitions.reserve(offsets_.size());
  for (const PartitionOffset& offset : offsets_) {
    partitions.push_back(offset.first);
  }
  for (const std::string& group : change_.before) {
    if (!change_.after.contains(group)) {
      WEIR_TRY(log_.admin().delete_group_offsets(group, partitions));
    }
  }
  return {};
}

}  // namespace weir::internal
