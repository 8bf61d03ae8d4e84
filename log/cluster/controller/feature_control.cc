#include "log/cluster/controller/feature_control.h"

#include "log/format/metadata/setting_changes.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace weir::log::control {
namespace {

bool has_never_had_members(const MetadataImage& image) {
  const auto& nodes = image.brokers();
  return nodes.empty() || (nodes.size() == 1 && nodes.begin()->second.endpoints.empty());
}

}  // namespace

FeatureControl::FeatureControl(ControllerState& state)
    : state_(state), is_forming_(has_never_had_members(state.image())) {}

ControllerResult FeatureControl::check_support(NodeId node, std::int16_t level_max) const {
  const std::int16_t level = state_.image().features().weir;
  if (level_max >= level) {
    return {};
  }
  return {error::kUnsupportedVersion, outdated_node_text(node, level_max, level)};
}

void FeatureControl::note_support(NodeId node, std::int16_t level_max) {
  supported_[node] = level_max;
  upgrade_if_possible();
}

void FeatureControl::upgrade_if_possible() {
  const MetadataImage& image = state_.image();
  if (image.brokers().empty() || !(state_.settings().upgrades_features || is_forming_)) {
    return;
  }
  for (std::int16_t level = kWeirLevelMax; level > image.features().weir; --level) {
    if (nodes_below(level).empty()) {
      const ControllerResult raised =
          change_settings({FeatureLevelMetadataRecord{std::string(kWeirFeature), level}});
      WEIR_ASSERT(raised.ok());
    }
  }
}

ControllerResult FeatureControl::change_settings(const std::vector<MetadataRecord>& wanted,
                                                 CallFlags flags) {
  Result<std::vector<MetadataRecord>> records = plan_setting_changes(state_.image(), wanted);
  if (!records.ok()) {
    const bool is_early = records.error().code() == Errc::kUnsupported;
    return {is_early ? error::kUnsupportedVersion : error::kInvalidRequest,
            records.error().message()};
  }
  const std::int16_t before = state_.image().features().weir;
  for (const MetadataRecord& record : wanted) {
    const auto* feature = std::get_if<FeatureLevelMetadataRecord>(&record);
    if (feature == nullptr || feature->name != kWeirFeature || feature->level <= before) {
      continue;
    }
    if (const NodeIds older = nodes_below(feature->level); !older.empty()) {
      return {error::kInvalidUpdateVersion,
              fmt::format("{} cannot be {}: the nodes [{}] are older or not running; upgrade and "
                          "start them, or unregister them",
                          kWeirFeature, feature->level, fmt::join(older, ","))};
    }
  }
  ControllerResult result = state_.write_atomically(*std::move(records), flags);
  if (const std::int16_t after = state_.image().features().weir; after != before) {
    state_.notify(Notice::Kind::kInfo,
                  fmt::format("all nodes support new features, and older nodes can no longer join "
                              "{}={}",
                              kWeirFeature, after));
  }
  return result;
}

NodeIds FeatureControl::nodes_below(std::int16_t level) const {
  NodeIds older;
  for (const auto& [id, registered] : state_.image().brokers()) {
    const auto found = supported_.find(id);
    if (found == supported_.end() || found->second < level) {
      older.push_back(id);
    }
  }
  return older;
}

}  // namespace weir::log::control
