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

  Status add(const FeatureLevelMetadataRecord& record) {
    const std::vector<AdvertisedFeature> known = advertised_features(features_);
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
    if (record.level == feature->level) {
      return {};
    }
    changes_features_ = true;
    return keep(record);
  }

  Status add(const ConfigMetadataRecord& record) {
    if (record.resource_type != ConfigMetadataRecord::kGroupResource) {
      return unexpected();
    }
    if (record.value) {
      WEIR_TRY(
          admit(image_.group_configs(), record.resource_name, new_groups_, "groups have settings"));
    }
    return keep(record);
  }

  Status add(const ClientQuotaMetadataRecord& record) {
    if (record.value) {
      WEIR_TRY(admit(image_.quotas(), record.entity, new_entities_, "entities have quotas"));
    }
    return keep(record);
  }

  Status add(const ScramMetadataRecord& record) {
    WEIR_TRY(admit(image_.scram_credentials(), record.user, new_users_, "users have credentials"));
    return keep(record);
  }

  Status add(const RemoveScramMetadataRecord& record) { return keep(record); }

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

  Status keep(MetadataRecord record) {
    records_.push_back(std::move(record));
    return {};
  }

  const MetadataImage& image_;
  const Features features_;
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
    WEIR_TRY(std::visit([&plan](const auto& kind) { return plan.add(kind); }, record));
  }
  return std::move(plan).finish();
}

std::vector<MetadataRecord> plan_weir_level(const MetadataImage& image) {
  if (image.weir_level() >= kWeirLevel) {
    return {};
  }
  return {cluster_setting(kWeirFeature, kWeirLevel),
          cluster_setting(ConfigMetadataRecord::kFeaturesEpoch, image.features().epoch + 1)};
}

}  // namespace weir::log
