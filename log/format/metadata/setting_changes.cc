#include "log/format/metadata/setting_changes.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <variant>

namespace weir::log {
namespace {

ConfigMetadataRecord cluster_setting(std::string_view name, std::int64_t value) {
  return {ConfigMetadataRecord::kBrokerResource, "", std::string(name), std::to_string(value)};
}

class SettingPlan {
 public:
  explicit SettingPlan(const MetadataImage& image) : image_(image), features_(image.features()) {}

  // Comes first, because the other changes depend on it.
  Status raise_weir_level(std::int16_t level) {
    if (level < features_.weir || level > kWeirLevelMax) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{} cannot be {}: it is {}, can only rise, and this release "
                               "supports up to {}",
                               kWeirFeature, level, features_.weir, kWeirLevelMax));
    }
    if (level > features_.weir) {
      features_.weir = level;
      changes_features_ = true;
      records_.emplace_back(cluster_setting(kWeirFeature, level));
    }
    return {};
  }

  Status add(const FeatureLevelMetadataRecord& record) {
    if (record.name == kWeirFeature) {
      return {};
    }
    const std::vector<AdvertisedFeature> known = advertised_features(image_.features());
    const auto feature = std::ranges::find(known, record.name, &AdvertisedFeature::name);
    if (feature == known.end()) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("this server does not support the feature {}", record.name));
    }
    if (record.level < feature->supported_min || record.level > feature->supported_max) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{} cannot be {}; use {} to {}", record.name, record.level,
                               feature->supported_min, feature->supported_max));
    }
    // Raising weir.version uncovers the stored levels, so the level in effect says nothing then.
    if (feature->supported_min == feature->supported_max ||
        (record.level == feature->level && !changes_features_)) {
      return {};
    }
    changes_features_ = true;
    return keep(record, fmt::format("change {}", record.name));
  }

  Status add(const ConfigMetadataRecord& record) {
    if (record.resource_type != ConfigMetadataRecord::kGroupResource) {
      return unexpected();
    }
    if (record.value) {
      WEIR_TRY(
          admit(image_.group_configs(), record.resource_name, new_groups_, "groups have settings"));
    }
    return keep(record, "change the settings of groups");
  }

  Status add(const ClientQuotaMetadataRecord& record) {
    if (record.value) {
      WEIR_TRY(admit(image_.quotas(), record.entity, new_entities_, "entities have quotas"));
    }
    return keep(record, "change quotas");
  }

  Status add(const ScramMetadataRecord& record) {
    WEIR_TRY(admit(image_.scram_credentials(), record.user, new_users_, "users have credentials"));
    return keep(record, "store credentials");
  }

  Status add(const RemoveScramMetadataRecord& record) { return keep(record, "delete credentials"); }

  template <class Other>
  Status add(const Other& /*record*/) {
    return unexpected();
  }

  std::vector<MetadataRecord> finish() && {
    if (changes_features_) {
      records_.emplace_back(
          cluster_setting(ConfigMetadataRecord::kFeaturesEpoch, features_.epoch + 1));
    }
    return std::move(records_);
  }

 private:
  static Error unexpected() {
    return {Errc::kInvalidArgument, "the change has a record that is not a setting"};
  }

  template <class Table, class Key>
  static Status admit(const Table& table, const Key& key, std::set<Key>& added,
                      std::string_view owners) {
    if (!table.contains(key) && added.insert(key).second &&
        table.size() + added.size() > kSettingOwnersMax) {
      return Error(Errc::kInvalidArgument,
                   fmt::format("{} {}, which is the limit; delete those that are no longer used",
                               kSettingOwnersMax, owners));
    }
    return {};
  }

  Status keep(MetadataRecord record, std::string_view action) {
    WEIR_TRY(features_.require_0_3(action));
    records_.push_back(std::move(record));
    return {};
  }

  const MetadataImage& image_;
  Features features_;
  bool changes_features_ = false;
  std::vector<MetadataRecord> records_;
  std::set<std::string> new_groups_;
  std::set<QuotaEntity> new_entities_;
  std::set<std::string> new_users_;
};

}  // namespace

bool is_setting_record(const MetadataRecord& record) {
  if (const auto* config = std::get_if<ConfigMetadataRecord>(&record)) {
    return config->resource_type == ConfigMetadataRecord::kGroupResource ||
           config->name == ConfigMetadataRecord::kFeaturesEpoch || config->name == kWeirFeature;
  }
  return std::holds_alternative<FeatureLevelMetadataRecord>(record) ||
         std::holds_alternative<ClientQuotaMetadataRecord>(record) ||
         std::holds_alternative<ScramMetadataRecord>(record) ||
         std::holds_alternative<RemoveScramMetadataRecord>(record);
}

Result<std::vector<MetadataRecord>> plan_setting_changes(
    const MetadataImage& image, const std::vector<MetadataRecord>& wanted) {
  SettingPlan plan(image);
  for (const MetadataRecord& record : wanted) {
    if (const auto* feature = std::get_if<FeatureLevelMetadataRecord>(&record);
        feature != nullptr && feature->name == kWeirFeature) {
      WEIR_TRY(plan.raise_weir_level(feature->level));
    }
  }
  for (const MetadataRecord& record : wanted) {
    WEIR_TRY(std::visit([&plan](const auto& kind) { return plan.add(kind); }, record));
  }
  return std::move(plan).finish();
}

}  // namespace weir::log
