#include "log/server/broker/feature_handler.h"

#include "log/server/broker/async_reply.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace weir::log::broker {
namespace {

enum class UpgradeType : std::int8_t { kUpgrade = 1, kSafeDowngrade, kUnsafeDowngrade };

}  // namespace

Outcome FeatureHandler::plan(const protocol::UpdateFeaturesRequest& request, const Call& call,
                             std::vector<MetadataRecord>& records) const {
  if (!call.access.allows_cluster(Operation::kAlter)) {
    return {error::kClusterAuthorizationFailed};
  }
  if (!mode_.has_caught_up()) {
    return catching_up();
  }
  const std::vector<AdvertisedFeature> known = advertised_features(mode_.metadata().features());
  std::set<std::string_view> seen;
  for (const auto& given : request.feature_updates) {
    const auto feature = std::ranges::find(known, given.feature, &AdvertisedFeature::name);
    const auto type = static_cast<UpgradeType>(given.upgrade_type);
    if (feature == known.end()) {
      return {error::kInvalidUpdateVersion,
              fmt::format("this server does not support the feature {:?}; leave it out",
                          given.feature.substr(0, 255))};
    }
    if (!seen.insert(given.feature).second || type < UpgradeType::kUpgrade ||
        type > UpgradeType::kUnsafeDowngrade) {
      return {error::kInvalidUpdateVersion,
              fmt::format("name {} once, with a known type of update", given.feature)};
    }
    if (given.max_version_level < feature->level && type == UpgradeType::kUpgrade &&
        !given.allow_downgrade) {
      return {error::kInvalidUpdateVersion,
              fmt::format("{} is {}, so {} is not an upgrade; ask for a downgrade", given.feature,
                          feature->level, given.max_version_level)};
    }
    records.emplace_back(FeatureLevelMetadataRecord{given.feature, given.max_version_level});
  }
  return {};
}

void FeatureHandler::update(const protocol::UpdateFeaturesRequest& request, Call& call) const {
  AsyncReply<protocol::UpdateFeaturesResponse> reply(call);
  std::vector<MetadataRecord> records;
  Outcome planned = plan(request, call, records);
  if (!planned.ok()) {
    std::move(planned).store_in(reply.response());
    reply.send();
    return;
  }
  for (const auto& given : request.feature_updates) {
    reply.response().results.push_back({.feature = given.feature});
  }
  mode_.change_settings(records, change_options(request.timeout_ms, request.validate_only),
                        reply.expect<Outcome>([&response = reply.response()](Outcome outcome) {
                          if (outcome.code == error::kInvalidRequest) {
                            outcome.code = error::kInvalidUpdateVersion;
                          }
                          if (!outcome.ok()) {
                            response.results.clear();
                          }
                          std::move(outcome).store_in(response);
                        }));
  reply.send();
}

}  // namespace weir::log::broker
