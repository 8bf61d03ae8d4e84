#pragma once

#include <weir/runtime/internal/topic_growth.h>

#include <set>
#include <vector>

namespace weir::internal {

// The growth between two successive partition counts that are known.
struct GrowthStage {
  std::int32_t from = 0;
  std::int32_t to = 0;
  const GrowthStep* step = nullptr;  // null: by other tools, possibly in several steps

  bool is_multiple() const { return to % from == 0; }
};

// Oldest first. `counts` are further partition counts that the topic has had. The result borrows
// from `topic`.
std::vector<GrowthStage> growth_stages(const GrownTopic& topic, std::set<std::int32_t> counts);

}  // namespace weir::internal
