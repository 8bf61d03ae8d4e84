#include "operators/app/frontier_check.h"

#include <algorithm>
#include <utility>

namespace weir::internal {
namespace {

std::int64_t unread_offsets(const ReadRange& range, const CommittedOffset* committed) {
  const Offset next = committed == nullptr ? range.start : std::max(range.start, committed->offset);
  return std::max<std::int64_t>(0, range.end.value() - next.value());
}

// Leaves the offsets of a deleted topic unset.
Result<std::vector<PartitionOffsets>> offsets_one_by_one(
    Admin& admin, std::span<const TopicPartition> partitions) {
  std::vector<PartitionOffsets> all;
  const std::string* deleted = nullptr;
  for (const TopicPartition& partition : partitions) {
    all.push_back({kNoOffset, kNoOffset, kNoOffset, kNoOffset});
    if (deleted != nullptr && *deleted == partition.topic) {
      continue;
    }
    const Result<PartitionOffsets> found = admin.offsets(partition);
    if (!found.ok() && found.error().code() == Errc::kUnknownTopic) {
      deleted = &partition.topic;
    } else {
      WEIR_TRY(found.status());
      all.back() = *found;
    }
  }
  return all;
}

}  // namespace

Result<std::vector<ReadRange>> read_ranges(Admin& admin, const OrderStage& stage) {
  std::vector<ReadRange> ranges;
  if (stage.partitions.empty()) {
    return ranges;
  }
  Result<std::vector<PartitionOffsets>> offsets = admin.list_partition_offsets(stage.partitions);
  if (!offsets.ok() && offsets.error().code() == Errc::kUnknownTopic) {
    offsets = offsets_one_by_one(admin, stage.partitions);
  }
  WEIR_TRY(offsets.status());
  for (const PartitionOffsets& log : *offsets) {
    ranges.push_back({log.log_start,
                      stage.is_stable_only[ranges.size()] ? log.last_stable : log.high_watermark});
  }
  return ranges;
}

Result<std::vector<Offset>> read_ends(Admin& admin, const OrderStage& stage) {
  if (!stage.partitions.empty() && std::ranges::count(stage.is_stable_only, true) == 0) {
    Result<std::vector<Offset>> ends = admin.list_high_watermarks(stage.partitions);
    if (ends.ok() || ends.error().code() != Errc::kUnknownTopic) {
      return ends;
    }
  }
  WEIR_TRY_ASSIGN(const std::vector<ReadRange> ranges, read_ranges(admin, stage));
  std::vector<Offset> ends(ranges.size());
  std::ranges::transform(ranges, ends.begin(), &ReadRange::end);
  return ends;
}

FrontierCheck::FrontierCheck(std::vector<OrderStage> stages) {
  for (OrderStage& inputs : stages) {
    stages_.push_back({.inputs = std::move(inputs)});
  }
}

void FrontierCheck::begin(Stamp target) {
  target_ = target;
  is_running_ = true;
  for (Stage& stage : stages_) {
    stage.is_fixed = false;
    stage.is_done = false;
  }
}

// Fixed ranges can only shrink: their topic may be deleted or truncated before it is read.
Status FrontierCheck::update_ranges(Admin& admin, Stage& stage) {
  constexpr std::uint32_t kPassesPerRead = 8;
  stage.passes = stage.is_fixed ? stage.passes + 1 : 0;
  if (stage.passes % kPassesPerRead != 0) {
    return {};
  }
  WEIR_TRY_ASSIGN(std::vector<ReadRange> ranges, read_ranges(admin, stage.inputs));
  for (std::size_t i = 0; i < stage.lanes_ranges.size(); ++i) {
    stage.lanes_ranges[i] = {ranges[i].start, std::min(ranges[i].end, stage.lanes_ranges[i].end)};
  }
  for (std::size_t i = 0; stage.is_fixed && i < ranges.size(); ++i) {
    ranges[i].end = std::min(ranges[i].end, stage.ranges[i].end);
  }
  stage.ranges = std::move(ranges);
  return {};
}

void FrontierCheck::follow_lanes(Stage& stage, const Commits& commits, Stamp upstream) {
  for (std::size_t i = 0; i < stage.lanes_ranges.size(); ++i) {
    if (unread_offsets(stage.lanes_ranges[i], commits[i]) > 0) {
      return;
    }
  }
  stage.lanes_next = std::max(stage.lanes_next, stage.lanes_bound);
  stage.lanes_bound = upstream;
  stage.lanes_ranges = stage.ranges;
}

FrontierCheck::Outcome FrontierCheck::lowest_of(const Stage& stage, const Commits& commits) const {
  Outcome lowest{target_};
  for (std::size_t i = 0; i < commits.size(); ++i) {
    const std::int64_t unread = unread_offsets(stage.ranges[i], commits[i]);
    const InputProgress progress =
        commits[i] == nullptr ? InputProgress() : progress_of(*commits[i]);
    Stamp next = stage.inputs.is_lanes && stage.inputs.holds ? stage.lanes_next : progress.next;
    if (unread == 0 && !stage.inputs.expected.contains(stage.inputs.partitions[i])) {
      next = kStampMax;
    }
    if (stage.inputs.releases && progress.release != INT64_MAX) {
      next = std::min(next, Stamp{progress.release, 0});
    }
    if (progress.has_paused_release) {
      next = std::min(next, std::max(progress.last, Stamp()));
    }
    if (next < lowest.frontier) {
      lowest = {next, TaskWait{stage.inputs.partitions[i], unread,
                               next == Stamp() ? kNoTimestamp : next.time}};
    }
  }
  return lowest;
}

Result<FrontierCheck::Outcome> FrontierCheck::pass(Admin& admin) {
  Outcome outcome{target_};
  for (Stage& stage : stages_) {
    if (stage.is_done) {
      continue;
    }
    WEIR_TRY(update_ranges(admin, stage));
    stage.is_fixed = stage.is_fixed || !stage.inputs.holds || outcome.frontier == target_;
    WEIR_TRY_ASSIGN(std::vector<PartitionOffset> offsets, admin.group_offsets(stage.inputs.group));
    std::ranges::sort(offsets, {}, &PartitionOffset::first);
    Commits commits;
    for (const TopicPartition& partition : stage.inputs.partitions) {
      const auto at = std::ranges::lower_bound(offsets, partition, {}, &PartitionOffset::first);
      commits.push_back(at != offsets.end() && at->first == partition ? &at->second : nullptr);
    }
    if (stage.inputs.is_lanes && stage.inputs.holds) {
      follow_lanes(stage, commits, outcome.frontier);
    }
    Outcome lowest = lowest_of(stage, commits);
    stage.is_done = stage.is_fixed && lowest.frontier == target_;
    if (lowest.frontier < outcome.frontier) {
      outcome = std::move(lowest);
    }
  }
  is_running_ = outcome.frontier < target_;
  return outcome;
}

}  // namespace weir::internal
