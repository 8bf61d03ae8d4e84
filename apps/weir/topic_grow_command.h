#pragma once

#include "apps/cli/options.h"

#include <cstdint>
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

}  // namespace weir::cli
