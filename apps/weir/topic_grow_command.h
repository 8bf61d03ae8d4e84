#pragma once

#include "apps/lib/cli/options.h"

#include <weir/runtime/backend.h>

#include <cstdint>
#include <optional>
#include <string>

namespace weir::cli {

struct TopicGrowOptions {
  std::string name;
  std::int32_t partitions = 0;
  std::string key_hash;  // empty: from the topic's settings or its keys
  std::int32_t wait_seconds = 30;
  bool force = false;
};
int topic_grow(const CommonOptions& common, const TopicGrowOptions& options);

// Counts the records that have missed the cuts of the topic's last growth, and warns if there are any.
// nullopt if there are no cuts, or the number is not known.
std::optional<std::uint64_t> report_misplaced(Backend& log, const std::string& topic);

}  // namespace weir::cli
