#include "log/format/metadata/features.h"

#include <fmt/format.h>

namespace weir::log {

Status Features::require_0_3(std::string_view action) const {
  if (has_0_3()) {
    return {};
  }
  return Error(Errc::kUnsupported,
               fmt::format("cannot {}: the cluster is at weir.version 0; upgrade and start every "
                           "registered node, or unregister those that are gone",
                           action));
}

Status Features::require_0_4(std::string_view action) const {
  if (weir >= 2) {
    return {};
  }
  return Error(Errc::kUnsupported,
               fmt::format("cannot {}: the cluster is at weir.version {}, and this needs 2; run "
                           "Weir 0.4 or later on every registered node, and raise the level with "
                           "kafka-features.sh if weir.feature.auto.upgrade.enable is false",
                           action, weir));
}

std::string outdated_node_text(std::int32_t node, std::int16_t level_max, std::int16_t level) {
  return fmt::format(
      "node {} runs a release that supports weir.version {}, but the cluster is at "
      "{} and cannot be downgraded; run the same release as the other nodes",
      node, level_max, level);
}

std::vector<AdvertisedFeature> advertised_features(const Features& features) {
  constexpr std::int16_t kMetadataLevel = 30;  // Kafka's 4.3-IV0
  return {{"eligible.leader.replicas.version", 1, 1, 1},
          {"group.version", 0, 1, features.group},
          {"metadata.version", kMetadataLevel, kMetadataLevel, kMetadataLevel},
          {"share.version", 0, 1, features.share},
          {"transaction.version", 0, 2, features.transaction},
          {kWeirFeature, 0, kWeirLevelMax, features.weir}};
}

}  // namespace weir::log
