#include <weir/export/destination.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <tuple>

namespace weir {
namespace {

constexpr int kPositionVersion = 1;
// An earlier release would drop the member "redriven", and its records would be exported again.
constexpr int kRedrivenPositionVersion = 2;

using StoredRedrives =
    std::map<std::string, std::vector<std::tuple<std::int64_t, std::int64_t, std::uint32_t>>>;

std::string redriven_member(const ExportPosition& position) {
  StoredRedrives stored;
  for (const auto& [topic, partitions] : position.redriven) {
    for (const ExportPosition::Partition& at : partitions) {
      stored[topic].emplace_back(at.next.value(), at.last.value(), at.last_checksum);
    }
  }
  return stored.empty() ? "" : fmt::format(R"(,"redriven":{})", nlohmann::json(stored).dump());
}

using StoredDeletions = std::map<std::size_t, std::uint32_t>;

std::string deleted_keys_member(const ExportPosition& position) {
  StoredDeletions stored;
  for (std::size_t i = 0; i < position.partitions.size(); ++i) {
    if (const std::optional<std::uint32_t> key = position.partitions[i].deleted_key) {
      stored[i] = *key;
    }
  }
  return stored.empty() ? "" : fmt::format(R"(,"deleted_keys":{})", nlohmann::json(stored).dump());
}

// What the warnings of changed columns remember from one run to the next.
std::string columns_members(const ExportPosition& position) {
  nlohmann::json members = nlohmann::json::object();
  if (!position.protobuf_fields.empty()) {
    members["protobuf_fields"] = position.protobuf_fields;
  }
  if (!position.source_columns.empty()) {
    members["source_columns"] = position.source_columns;
    members["source_columns_ms"] = position.source_columns_ms;
  }
  const std::string text = members.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  return members.empty() ? std::string() : "," + text.substr(1, text.size() - 2);
}

Result<ExportPosition> position_from(const nlohmann::json& stored) {
  if (stored.at("version") !=
      (stored.contains("redriven") ? kRedrivenPositionVersion : kPositionVersion)) {
    return Error(Errc::kUnsupported,
                 "the stored position was written by a later release of Weir; use that release");
  }
  const Result<Uuid> id = Uuid::parse(stored.at("topic_id").get<std::string>());
  const auto offsets = stored.at("offsets").get<std::vector<std::int64_t>>();
  const auto horizons = stored.at("tombstone_horizons").get<std::vector<std::int64_t>>();
  // Release 0.3 stored neither the last records nor the history.
  using LastRecords = std::vector<std::pair<std::int64_t, std::uint32_t>>;
  const auto lasts =
      stored.value("last_records", LastRecords(offsets.size(), {kNoOffset.value(), 0}));
  if (!id.ok() || offsets.size() != horizons.size() || offsets.size() != lasts.size()) {
    return Error(Errc::kCorrupt, "the stored position is damaged; restore it from a backup");
  }
  const auto deletions = stored.value("deleted_keys", StoredDeletions());
  ExportPosition position{*id, {}};
  for (std::size_t i = 0; i < offsets.size(); ++i) {
    position.partitions.push_back(
        {Offset(offsets[i]), Offset(horizons[i]), Offset(lasts[i].first), lasts[i].second});
    if (deletions.contains(i)) {
      position.partitions.back().deleted_key = deletions.at(i);
    }
  }
  if (stored.contains("history")) {
    position.history = stored.at("history").get<std::int64_t>();
  }
  position.grown_from = stored.value("grown_from", 0);
  position.types = stored.value("types", std::string());
  position.protobuf_fields = stored.value("protobuf_fields", std::set<std::string>());
  position.source_columns = stored.value("source_columns", std::vector<std::string>());
  position.source_columns_ms = stored.value("source_columns_ms", std::int64_t{0});
  position.has_legacy_forms = stored.value("legacy_forms", !stored.contains("last_records"));
  for (const auto& [topic, partitions] : stored.value("redriven", StoredRedrives())) {
    for (const auto& [next, last, checksum] : partitions) {
      position.redriven[topic].push_back({Offset(next), Offset(0), Offset(last), checksum});
    }
  }
  return position;
}

}  // namespace

std::string ExportPosition::to_json() const {
  std::string offsets;
  std::string horizons;
  std::string lasts;
  for (const Partition& partition : partitions) {
    const char* const separator = offsets.empty() ? "" : ",";
    offsets += fmt::format("{}{}", separator, partition.next.value());
    horizons += fmt::format("{}{}", separator, partition.tombstone_horizon.value());
    lasts += fmt::format("{}[{},{}]", separator, partition.last.value(), partition.last_checksum);
  }
  return fmt::format(R"({{"version":{},"topic_id":"{}",{}{}{}{}"last_records":[{}],"offsets":[{}],)"
                     R"("tombstone_horizons":[{}]{}}})",
                     redriven.empty() ? kPositionVersion : kRedrivenPositionVersion,
                     topic_id.to_string(), history ? fmt::format(R"("history":{},)", *history) : "",
                     grown_from > 0 ? fmt::format(R"("grown_from":{},)", grown_from) : "",
                     types.empty() ? "" : fmt::format(R"("types":{},)", json_string(types)),
                     has_legacy_forms ? R"("legacy_forms":true,)" : "", lasts, offsets, horizons,
                     deleted_keys_member(*this) + columns_members(*this) + redriven_member(*this));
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
