#include "operators/session/group_gate.h"

#include "operators/commit/redrive_topic.h"

#include <weir/runtime/logger.h>

#include <algorithm>
#include <chrono>
#include <utility>

namespace weir::internal {
namespace {

constexpr Duration kFirstHoldNotice = std::chrono::seconds(5);
constexpr Duration kNextHoldNotice = std::chrono::seconds(30);

}  // namespace

Offset GroupGate::committed(PartitionId partition) const {
  const auto found = committed_.find(partition);
  return found == committed_.end() ? kNoOffset : found->second;
}

Status GroupGate::read_commits() {
  WEIR_TRY_ASSIGN(const std::vector<PartitionOffset> commits, log_.admin().group_offsets(group_));
  for (const auto& [partition, commit] : commits) {
    if (partition.topic == topic_) {
      committed_.insert_or_assign(partition.partition, commit.offset);
    }
  }
  return {};
}

Result<std::vector<TopicPartition>> GroupGate::admit(std::span<const TopicPartition> unstarted,
                                                     std::int32_t partitions, MonotonicTime now) {
  std::erase_if(held_, [&](const auto& entry) {
    return std::ranges::count(unstarted, entry.first, &TopicPartition::partition) == 0;
  });
  bool is_settled = unstarted.empty();
  for (std::int32_t added = first_added_; added < partitions && is_settled; ++added) {
    is_settled = has_progress(PartitionId(added));
  }
  WEIR_TRY(is_settled ? Status() : read_commits());
  std::vector<TopicPartition> admitted;
  for (const TopicPartition& child : unstarted) {
    WEIR_TRY_ASSIGN(
        std::vector<GrowthCut> cuts,
        gate_.pending(child.partition, [this](PartitionId one) { return committed(one); }, now));
    WEIR_TRY_ASSIGN(const bool follows_redrive,
                    cuts.empty() ? awaits_redrive(child.partition) : Result<bool>(false));
    if (cuts.empty() && !follows_redrive) {
      held_.erase(child.partition);
      admitted.push_back(child);
    } else {
      hold(child.partition, std::move(cuts), now);
    }
  }
  return admitted;
}

// Records that were redriven before the growth are with the ancestors.
Result<bool> GroupGate::awaits_redrive(PartitionId child) {
  if (has_progress(child)) {
    return false;
  }
  WEIR_TRY_ASSIGN(const auto unread, unread_redrives(log_.admin(), group_, topic_));
  return std::ranges::any_of(unread, [&](const auto& end) {
    const std::int32_t distance = child.value() - end.first.partition.value();
    return distance > 0 && distance % first_added_ == 0;
  });
}

void GroupGate::hold(PartitionId partition, std::vector<GrowthCut> cuts, MonotonicTime now) {
  Hold& held = held_[partition];
  if (held.cause.empty()) {
    held.since = now;
    held.next_notice = now + kFirstHoldNotice;
  }
  const auto cause = std::ranges::find_if(cuts, [&](const GrowthCut& cut) {
    return cut.offset != kNoOffset || gate_.has_early_records(partition);
  });
  held.cause = cause == cuts.end() ? std::string() : gate_.explain(partition, *cause);
  if (cuts.empty()) {
    held.cause = "its sessions may have unfinished records in " + redrive_topic_of(group_, topic_);
  }
  held.cuts = std::move(cuts);
  if (now >= held.next_notice) {
    held.next_notice = now + kNextHoldNotice;
    WEIR_WARN(
        "partition is waiting; `weir session list` lists the records that are unfinished "
        "group={} partition={}-{} seconds={} cause=\"{}\"",
        group_, topic_, partition.value(), (now - held.since) / std::chrono::seconds(1),
        held.cause);
  }
}

bool GroupGate::awaits(PartitionId partition, Offset position) const {
  return std::ranges::any_of(held_, [&](const auto& entry) {
    return std::ranges::any_of(entry.second.cuts, [&](const GrowthCut& cut) {
      return cut.parent == partition && cut.offset != kNoOffset && cut.offset <= position;
    });
  });
}

std::vector<WaitingPartition> GroupGate::waiting(MonotonicTime now) const {
  std::vector<WaitingPartition> all;
  for (const auto& [partition, held] : held_) {
    if (!held.cause.empty()) {
      all.push_back({{topic_, partition}, now - held.since, held.cause});
    }
  }
  return all;
}

}  // namespace weir::internal
