#include "runtime/base/growth_stages.h"

#include <weir/runtime/internal/split_key_watch.h>
#include <weir/runtime/json_text.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <functional>
#include <string_view>

namespace weir::internal {

bool SplitKeyWatch::is_ordered(PartitionId first, PartitionId second) {
  const auto is_one_family = [&] {
    return families_ > 0 && (first.value() - second.value()) % families_ == 0;
  };
  if (is_one_family()) {
    return true;
  }
  const Result<GrownTopic> grown = describe_growth(log_, topic_);
  if (!grown.ok()) {
    return false;
  }
  families_ = grown->partitions;
  const std::vector<GrowthStage> stages = growth_stages(*grown, {known_partitions_});
  for (auto stage = stages.rbegin(); stage != stages.rend() && stage->is_multiple(); ++stage) {
    families_ = stage->from;
  }
  return is_one_family();
}

void SplitKeyWatch::observe(PartitionId partition, std::span<const RecordView> records) {
  for (const RecordView& record : records) {
    if (is_done_) {
      return;
    }
    const ByteView key = record.key.view_or_empty();
    const std::uint64_t hash = std::hash<std::string_view>()(key);
    if (key.empty() || (hash & left_out_) != 0) {
      continue;
    }
    const PartitionId first = seen_.try_emplace(hash, partition).first->second;
    if (first != partition && !is_ordered(first, partition)) {
      is_done_ = true;
      WEIR_WARN(
          "key {} is in partitions {} and {} of topic {}, so the records of such keys may be read "
          "out of order. Either producers place keys differently, or partitions were added without "
          "`weir topic grow`",
          json_bytes(key.substr(0, 100)), std::min(first, partition).value(),
          std::max(first, partition).value(), topic_);
    }
    if (seen_.size() > kKeysMax) {
      left_out_ = (left_out_ << 1U) | 1U;
      std::erase_if(seen_, [this](const auto& entry) { return (entry.first & left_out_) != 0; });
    }
  }
}

}  // namespace weir::internal
