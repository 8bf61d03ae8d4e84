#include "apps/weir/mirror_position.h"

#include "apps/lib/import/core/fenced_writer.h"
#include "apps/lib/report/json_values.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include <algorithm>

namespace weir::cli {
namespace {

constexpr int kPositionVersion = 1;
// Written only for a placement that a reader of version 1 would ignore.
constexpr int kPlacementVersion = 2;
// The same for a reader of version 2.
constexpr int kGrowthVersion = 3;

int version_of(const MirrorPosition& position) {
  if (position.key_hash || position.families > 0) {
    return kGrowthVersion;
  }
  return position.uses_modulo || !position.key_delimiter.empty() ? kPlacementVersion
                                                                 : kPositionVersion;
}

std::optional<internal::HistoryId> history_member(const nlohmann::json& json, const char* name) {
  const auto found = json.find(name);
  if (found == json.end() || found->is_null()) {
    return std::nullopt;
  }
  return found->get<internal::HistoryId>();
}

Result<MirrorPosition> position_from_json(const nlohmann::json& json, Timestamp written_at) {
  const nlohmann::json& version = json.at("version");
  const auto hash = json.value("keyHash", nlohmann::json());
  MirrorPosition position;
  position.key_hash =
      hash.is_null() ? std::nullopt : internal::parse_key_hash(hash.get<std::string>());
  if ((version != kPositionVersion && version != kPlacementVersion && version != kGrowthVersion) ||
      (!hash.is_null() && !position.key_hash)) {
    return Error(Errc::kUnsupported, "a newer version wrote this mirror position; upgrade Weir");
  }
  WEIR_TRY_ASSIGN(position.source_id, Uuid::parse(json.at("sourceId").get<std::string>()));
  WEIR_TRY_ASSIGN(position.target_id, Uuid::parse(json.at("targetId").get<std::string>()));
  json.at("keyPartitions").get_to(position.key_partitions);
  json.at("records").get_to(position.records);
  json.at("clean").get_to(position.is_clean);
  for (const nlohmann::json& entry : json.at("partitions")) {
    position.partitions.push_back({Offset(entry.at(0).get<std::int64_t>()),
                                   Offset(entry.at(1).get<std::int64_t>()),
                                   entry.at(2).get<std::uint32_t>()});
  }
  position.history = history_member(json, "history");
  position.target_history = history_member(json, "targetHistory");
  position.positions_history = history_member(json, "positionsHistory");
  position.target_ends = json.value("targetEnds", std::vector<std::int64_t>());
  position.uses_modulo = json.value("modulo", false);
  position.key_delimiter = json.value("keyDelimiter", std::string());
  position.grows_with_source = json.value("growsWithSource", false);
  position.families = json.value("families", 0);
  position.grown_from = json.value("grownFrom", 0);
  for (const nlohmann::json& entry : json.value("tombstones", nlohmann::json::array())) {
    position.tombstones.push_back({Offset(entry.at(0).get<std::int64_t>()),
                                   Offset(entry.at(1).get<std::int64_t>()),
                                   entry.at(2).get<Timestamp>()});
  }
  position.tombstones.resize(position.partitions.size(), {.caught_up_at = written_at});
  for (const nlohmann::json& entry : json.value("origins", nlohmann::json::array())) {
    WEIR_TRY_ASSIGN(const Uuid id, Uuid::parse(entry.at(2).get<std::string>()));
    position.origins.push_back(
        {entry.at(0).get<std::string>(), entry.at(1).get<std::string>(), id});
  }
  return position;
}

}  // namespace

bool TopicIdentity::is_same_topic(const TopicIdentity& other) const {
  if (!id.is_zero() && !other.id.is_zero()) {
    return id == other.id;
  }
  return !cluster_id.empty() && cluster_id == other.cluster_id && name == other.name;
}

std::string MirrorPosition::encode() const {
  using report::Json;
  const auto offsets = [](const Partition& at) {
    return Json::array({at.next.value(), at.last.value(), at.last_checksum});
  };
  const auto guarded = [](const Tombstones& at) {
    return Json::array({at.known_horizon.value(), at.first_end.value(), at.caught_up_at});
  };
  const auto upstream = [](const TopicIdentity& topic) {
    return Json::array({topic.cluster_id, topic.name, topic.id.to_string()});
  };
  return report::json_text(
      {{"version", version_of(*this)},
       {"sourceId", source_id.to_string()},
       {"targetId", target_id.to_string()},
       {"keyPartitions", key_partitions},
       {"records", records},
       {"clean", is_clean},
       {"partitions", report::array_of(partitions, offsets)},
       {"history", history ? Json(*history) : Json()},
       {"targetHistory", target_history ? Json(*target_history) : Json()},
       {"positionsHistory", positions_history ? Json(*positions_history) : Json()},
       {"targetEnds", Json(target_ends)},
       {"modulo", uses_modulo},
       {"keyDelimiter", key_delimiter},
       {"keyHash", key_hash ? Json(std::string(internal::name_of(*key_hash))) : Json()},
       {"growsWithSource", grows_with_source},
       {"families", families},
       {"grownFrom", grown_from},
       {"tombstones", report::array_of(tombstones, guarded)},
       {"origins", report::array_of(origins, upstream)}});
}

Result<MirrorPosition> MirrorPosition::decode(std::string_view text, Timestamp written_at) {
  try {
    return position_from_json(nlohmann::json::parse(text), written_at);
  } catch (const nlohmann::json::exception& error) {
    return Error(Errc::kCorrupt, error.what());
  }
}

Result<std::optional<MirrorPosition>> load_mirror_position(Backend& target,
                                                           const std::string& topic,
                                                           const std::string& key) {
  WEIR_TRY_ASSIGN(const auto stored, importing::load_position(target, {topic, key},
                                                              importing::OpenTransactions::kAwait));
  if (!stored) {
    return std::optional<MirrorPosition>();
  }
  Result<MirrorPosition> position = MirrorPosition::decode(stored->text, stored->written_at);
  if (!position.ok() && position.error().code() == Errc::kCorrupt) {
    return Error(Errc::kCorrupt, fmt::format("record {} of topic {} is not a mirror position ({}); "
                                             "to start over, delete that topic and the copy",
                                             key, topic, position.error().message()));
  }
  WEIR_TRY(position.status());
  return std::optional(*std::move(position));
}

Result<internal::Continuity> compare_with_source(const MirrorPosition& position, Backend& source,
                                                 const TopicDescription& topic) {
  using enum internal::Continuity;
  if ((!topic.id.is_zero() && !position.source_id.is_zero() && topic.id != position.source_id) ||
      std::ssize(position.partitions) > topic.partitions) {
    return kDiverged;
  }
  WEIR_TRY_ASSIGN(const auto found,
                  internal::compare_with_log(source, topic.name, position.partitions));
  if (std::ranges::count(found, kDiverged) > 0) {
    return kDiverged;
  }
  return std::ranges::count(found, kUnknown) > 0 ? kUnknown : kSame;
}

}  // namespace weir::cli
