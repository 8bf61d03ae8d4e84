#include "log/inspect/stored/stored_growth.h"

#include <weir/runtime/internal/topic_growth.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

// Empty if every record of `parent` below its cut can be read.
Result<std::string> gap_before_cut(StoredLog& stored, const TopicPartition& parent,
                                   const weir::internal::GrowthStep& step) {
  if (step.cuts.empty()) {
    return std::string("the topic was still growing");
  }
  const Offset cut = step.cuts[static_cast<std::size_t>(parent.partition.value())];
  WEIR_TRY_ASSIGN(const PartitionOffsets at, stored.admin().offsets(parent));
  // A directory has the whole partition, even if a restore has left that shorter than its cut.
  if (at.last_stable >= (stored.is_bucket() ? cut : std::min(cut, at.log_end))) {
    return std::string();
  }
  return fmt::format(
      "offsets {} to {} of {} have earlier records of its keys and {}", at.last_stable.value(),
      cut.value() - 1, parent.to_string(),
      at.log_end < cut ? "have not been uploaded" : "are behind an unfinished transaction");
}

}  // namespace

Result<StoredGrowth> read_stored_growth(StoredLog& stored, const std::string& topic) {
  WEIR_TRY_ASSIGN(const weir::internal::GrownTopic grown,
                  weir::internal::describe_growth(stored, topic));
  StoredGrowth growth;
  if (grown.hash && !grown.growth.steps.empty()) {
    growth.settings[weir::internal::kKeyHashSetting] = weir::internal::name_of(*grown.hash);
    growth.settings[weir::internal::kGrowthSetting] = grown.growth.to_string();
  }
  for (const weir::internal::GrowthStep& step : grown.growth.steps) {
    for (std::int32_t i = step.from; i < grown.partitions; ++i) {
      const TopicPartition child{topic, PartitionId(i)};
      WEIR_TRY_ASSIGN(const std::string gap,
                      gap_before_cut(stored, {topic, PartitionId(i % step.from)}, step));
      if (gap.empty() || !growth.withheld.insert(child.partition).second) {
        continue;
      }
      WEIR_TRY_ASSIGN(const PartitionOffsets at, stored.admin().offsets(child));
      if (at.high_watermark > at.log_start) {
        WEIR_WARN("{} is not read, because {}; run again later, or copy it with `weir replay --to`",
                  child.to_string(), gap);
      }
    }
  }
  return growth;
}

}  // namespace weir::log
