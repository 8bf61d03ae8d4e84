#include "runtime/base/growth_stages.h"

#include <weir/runtime/internal/key_sample.h>

#include <algorithm>

namespace weir::internal {

std::vector<GrowthStage> growth_stages(const GrownTopic& topic, std::set<std::int32_t> counts) {
  const std::vector<GrowthStep>& steps = topic.growth.steps;
  counts.insert(topic.partitions);
  if (topic.abandoned) {
    counts.insert(topic.abandoned->from);
  }
  for (const GrowthStep& step : steps) {
    counts.erase(counts.upper_bound(step.from), counts.lower_bound(step.to));
    counts.insert({step.from, step.to});
  }
  std::vector<GrowthStage> stages;
  std::int32_t from = 0;
  for (const std::int32_t to : counts) {
    if (from > 0) {
      const auto step = std::ranges::find(steps, from, &GrowthStep::from);
      stages.push_back({from, to, step == steps.end() ? nullptr : &*step});
    }
    from = to;
  }
  return stages;
}

Result<std::int32_t> family_count(Backend& log, const std::string& topic) {
  constexpr std::int64_t kOffsetsAfterCut = 10'000;  // a stale producer writes soon after the cut
  WEIR_TRY_ASSIGN(const GrownTopic grown, describe_growth(log, topic));
  std::vector<GrowthStage> stages = growth_stages(grown, {});
  // Families do not survive a growth by another number.
  stages.erase(stages.begin(),
               std::find_if_not(stages.rbegin(), stages.rend(), [](const GrowthStage& stage) {
                 return stage.is_multiple();
               }).base());
  if (stages.empty()) {
    return grown.partitions;
  }
  std::vector<TopicPartition> parents;
  parents.reserve(static_cast<std::size_t>(stages.back().from));
  for (std::int32_t parent = 0; parent < stages.back().from; ++parent) {
    parents.push_back({topic, PartitionId(parent)});
  }
  WEIR_TRY_ASSIGN(const auto offsets, log.admin().list_partition_offsets(parents));
  for (const GrowthStage& stage : stages) {
    if (stage.step != nullptr && stage.step->phase != GrowthPhase::kOpen) {
      return stage.from;
    }
    for (std::size_t i = 0; i < static_cast<std::size_t>(stage.from); ++i) {
      const Offset end = offsets[i].log_end;
      if (offsets[i].log_start <
          (stage.step != nullptr ? std::min(stage.step->cuts[i], end) : end)) {
        return stage.from;
      }
    }
    if (stage.step != nullptr && grown.hash) {
      WEIR_TRY_ASSIGN(const MisplacedCount misplaced,
                      count_misplaced(log, topic, *grown.hash, *stage.step, kOffsetsAfterCut));
      if (misplaced.records > 0) {
        return stage.from;
      }
    }
  }
  return grown.partitions;
}

}  // namespace weir::internal
