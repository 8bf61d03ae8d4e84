#include "log/format/metadata/features.h"

#include <fmt/format.h>

namespace weir::log {

std::string outdated_node_text(std::int32_t node, std::int16_t level_max, std::int16_t level) {
  return fmt::format(
      "node {} runs a release that supports weir.version {}, but the cluster needs {}; start it "
      "with the same release as the newer nodes",
      node, level_max, level);
}

std::vector<AdvertisedFeature> advertised_features(const Features& features) {
  constexpr std::int16_t kMetadataLevel = 30;  // Kafka's 4.3-IV0
  return {{"eligible.leader.replicas.version", 1, 1, 1},
          {"group.version", 0, 1, features.group},
          {"metadata.version", kMetadataLevel, kMetadataLevel, kMetadataLevel},
          {"share.version", 0, 1, features.share},
          {"transaction.version", 0, 2, features.transaction},
          {kWeirFeature, kWeirLevel, kWeirLevel, kWeirLevel}};
}

}  // namespace weir::log
