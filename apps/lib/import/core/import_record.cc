#include "apps/lib/import/core/import_record.h"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace weir::importing {
namespace {

constexpr int kImportRecordVersion = 1;
// Version 0.7 stored it as the number of records of the position's own topic, which is otherwise 0.
constexpr std::int64_t kAmendable = INT64_MAX;

// It compares blocks, because a large position has an end that rarely changes.
std::size_t common_end_bytes(std::string_view a, std::string_view b) {
  std::size_t kept = 0;
  for (const std::size_t block : {4096U, 64U}) {
    while (a.size() >= block && b.ends_with(a.substr(a.size() - block))) {
      a.remove_suffix(block);
      b.remove_suffix(block);
      kept += block;
    }
  }
  return kept;
}

Status apply_amendment(const std::string& text, ImportRecord& record) {
  const std::size_t end = text.find('\n');
  const nlohmann::json head = nlohmann::json::parse(text.substr(0, end));
  const auto kept = head.at("keeps").get<std::size_t>();
  if (end == std::string::npos || kept > record.position.size()) {
    return Error(Errc::kCorrupt,
                 "the amendment of this import's position is damaged; choose another name for the "
                 "import");
  }
  record.position.replace(0, record.position.size() - kept, text, end + 1);
  for (const auto& [name, records] : head.at("records").items()) {
    records.get_to(record.topics[name].records);
  }
  return {};
}

Result<std::optional<ImportRecord>> decode_import_record(const StoredPosition& stored) {
  const std::string& text = stored.text;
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
    topic.records = topic.records == kAmendable ? 0 : topic.records;
    if (!origin.at(1).is_null()) {
      topic.history = origin.at(1).get<internal::HistoryId>();
    }
  }
  WEIR_TRY(stored.amendment.empty() ? Status() : apply_amendment(stored.amendment, record));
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
    return stored ? decode_import_record(*stored) : std::optional<ImportRecord>();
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

std::string ImportRecord::encode_amendment(
    std::string_view later_position, const std::map<std::string, std::int64_t>& records) const {
  const std::size_t kept = common_end_bytes(position, later_position);
  std::string text = fmt::format(R"({{"keeps":{},"records":{{)", kept);
  for (const auto& [name, count] : records) {
    text += fmt::format(R"({}"{}":{})", text.back() == '{' ? "" : ",", name, count);
  }
  return text.append("}}\n").append(later_position.substr(0, later_position.size() - kept));
}

Result<bool> ImportRecord::is_restored(Admin& admin, const std::string& name) const {
  WEIR_TRY_ASSIGN(const TopicDescription topic, admin.describe_topic(place_of(name).topic));
  WEIR_TRY_ASSIGN(const TopicOrigin now, TopicOrigin::of(admin, topic));
  const auto known = topics.find(topic.name);
  return known == topics.end() || !now.continues(known->second);
}

}  // namespace weir::importing
