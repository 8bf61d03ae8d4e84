#include <weir/export/destination.h>

#include <fmt/core.h>
#include <nlohmann/json.hpp>

namespace weir {
namespace {

constexpr int kPositionVersion = 1;

Result<ExportPosition> position_from(const nlohmann::json& stored) {
  if (stored.at("version") != kPositionVersion) {
    return Error(Errc::kUnsupported,
                 "the stored position was written by a later release of Weir; use that release");
  }
  const Result<Uuid> id = Uuid::parse(stored.at("topic_id").get<std::string>());
  const auto offsets = stored.at("offsets").get<std::vector<std::int64_t>>();
  const auto horizons = stored.at("tombstone_horizons").get<std::vector<std::int64_t>>();
  if (!id.ok() || offsets.size() != horizons.size()) {
    return Error(Errc::kCorrupt, "the stored position is damaged; restore it from a backup");
  }
  ExportPosition position{*id, {}};
  for (std::size_t i = 0; i < offsets.size(); ++i) {
    position.partitions.push_back({Offset(offsets[i]), Offset(horizons[i])});
  }
  return position;
}

}  // namespace

std::string ExportPosition::to_json() const {
  std::string offsets;
  std::string horizons;
  for (const Partition& partition : partitions) {
    const char* const separator = offsets.empty() ? "" : ",";
    offsets += fmt::format("{}{}", separator, partition.next.value());
    horizons += fmt::format("{}{}", separator, partition.tombstone_horizon.value());
  }
  return fmt::format(R"({{"version":{},"topic_id":"{}","offsets":[{}],"tombstone_horizons":[{}]}})",
                     kPositionVersion, topic_id.to_string(), offsets, horizons);
}

Result<ExportPosition> ExportPosition::from_json(std::string_view text) {
  try {
    return position_from(nlohmann::json::parse(text));
  } catch (const nlohmann::json::exception& error) {
    return Error(
        Errc::kCorrupt,
        fmt::format("the stored position is damaged ({}); restore it from a backup", error.what()));
  }
}

}  // namespace weir
