#pragma once

#include "log/format/metadata/metadata_image.h"

#include <algorithm>
#include <charconv>

namespace weir::log {

// The min.insync.replicas in force in a cluster: the topic's setting, or else a majority, but at
// most the replication factor. Replicas that a reassignment is adding do not count.
inline std::size_t min_isr_of(const TopicConfig& config, const PartitionImage& partition) {
  const std::size_t factor = partition.replicas.size() - partition.adding.size();
  std::size_t wanted = factor / 2 + 1;
  if (const auto set = config.find("min.insync.replicas"); set != config.end()) {
    std::from_chars(set->second.data(), set->second.data() + set->second.size(), wanted);
  }
  return std::max<std::size_t>(1, std::min(wanted, factor));
}

}  // namespace weir::log
