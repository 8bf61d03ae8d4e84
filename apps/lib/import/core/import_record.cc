#include "apps/lib/import/core/import_record.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace weir::importing {
namespace {

constexpr int kImportRecordVersion = 1;

Result<std::optional<ImportRecord>> decode_import_record(const std::string& text) {
  const std::size_t end = text.find('\n');
  const nlohmann::json head = nlohmann::json::parse(text.substr(0, end));
  if (head.at("version") != kImportRecordVersion || end == std::string::npos) {
    return Error(Errc::kUnsupported, "a newer version wrote this import's position; upgrade Weir");
  }
  ImportRecord record{.topics = {}, .position = text.substr(end + 1)};
  for (const auto& [name, origin] : head.at("topics").items()) {
    TopicOrigin& topic = record.topics[name];
    origin.at(0).get_to(topic.id);
    origin.at(2).get_to(topic.records);
    if (!origin.at(1).is_null()) {
      topic.history = origin.at(1).get<internal::HistoryId>();
    }
  }
  return std::optional(std::move(record));
}

}  // namespace

Result<TopicOrigin> TopicOrigin::of(Admin& admin, const TopicDescription& topic) {
  WEIR_TRY_ASSIGN(const auto history, internal::history_of(admin, topic.name));
  return TopicOrigin{topic.id.is_zero() ? "" : topic.id.to_string(), history};
}

Result<std::optional<ImportRecord>> ImportRecord::load(Backend& log, const std::string& name,
                                                       OpenTransactions open) {
  const PositionPlace place = place_of(name);
  if (const Status found = log.admin().describe_topic(place.topic).status(); !found.ok()) {
    WEIR_TRY(found.error().code() == Errc::kUnknownTopic ? Status() : found);
    return std::optional<ImportRecord>();
  }
  WEIR_TRY_ASSIGN(const std::optional<StoredPosition> stored, load_position(log, place, open));
  try {
    return stored ? decode_import_record(stored->text) : std::optional<ImportRecord>();
  } catch (const nlohmann::json::exception& error) {
    return Error(Errc::kCorrupt,
                 fmt::format("record {} of topic {} is not the position of an import ({}); choose "
                             "another name for the import",
                             place.key, place.topic, error.what()));
  }
}

// Topic names and ids need no escapes.
std::string ImportRecord::encode() const {
  std::string text = fmt::format(R"({{"version":{},"topics":{{)", kImportRecordVersion);
  for (const auto& [name, topic] : topics) {
    text += fmt::format(R"({}"{}":["{}",{},{}])", text.back() == '{' ? "" : ",", name, topic.id,
                        topic.history ? std::to_string(*topic.history) : "null", topic.records);
  }
  return text + "}}\n" + position;
}

Result<bool> ImportRecord::is_restored(Admin& admin, const std::string& name) const {
  WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(place_of(name).topic));
  WEIR_TRY_ASSIGN(const TopicOrigin now, TopicOrigin::of(admin, topic));
  const auto known = topics.find(topic.name);
  return known == topics.end() || !now.continues(known->second);
}

}  // namespace weir::importing
