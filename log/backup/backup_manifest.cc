#include "log/backup/backup_manifest.h"

#include "log/format/record/text_fields.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <iterator>

namespace weir::log::backup {
namespace {

constexpr std::int64_t kFormatVersion = 1;
constexpr std::size_t kIdDigits = 10;
constexpr std::int64_t kIdMax = 9'999'999'999;
constexpr std::size_t kHashDigits = 64;
constexpr std::size_t kChecksumBytes = std::string_view(R"({"crc32c":"00000000",)").size();
constexpr std::int64_t kObjectBytesMax = std::int64_t{2} << 30U;

bool is_hash(std::string_view text) {
  return text.size() == kHashDigits &&
         text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

std::optional<std::uint64_t> parse_id(std::string_view text) {
  std::int64_t id = 0;
  return text.size() == kIdDigits && parse_decimal(text, &id) && id > 0
             ? std::optional(static_cast<std::uint64_t>(id))
             : std::nullopt;
}

std::string object_items(const DataObject& object) {
  return fmt::format(R"({},"{}",{})", object.backup, object.sha256, object.size);
}

void append_log(const BackedUpLog& log, std::string& text) {
  text += fmt::format(R"({{"topic":{},"topicId":"{}","partition":{},"leaderEpoch":{},)"
                      R"("logStartOffset":{},"endOffset":{},"tombstoneHorizon":{},"chunks":[)",
                      json_string(log.name.topic), log.topic_id.to_string(),
                      log.name.partition.value(), log.leader_epoch.value(), log.log_start.value(),
                      log.end.value(), log.tombstone_horizon.value());
  for (const Chunk& chunk : log.chunks) {
    text += fmt::format("{}\n [{},{},{},{},{},\"{}\"]", &chunk == log.chunks.data() ? "" : ",",
                        object_items(chunk.object), chunk.from.value(), chunk.end.value(),
                        chunk.last_epoch.value(), chunk.last_crc,
                        chunk.segment.is_zero() ? "" : chunk.segment.to_string());
  }
  text += "]}";
}

// Reads the values of a manifest. After the first problem every read gives a harmless default.
class ManifestReader {
 public:
  using Json = nlohmann::json;

  Result<BackupManifest> read(const Json& root) {
    const std::int64_t version = number(member(root, "version"), 1, INT32_MAX);
    if (version > kFormatVersion) {
      return Error(Errc::kUnsupported,
                   fmt::format("it has format version {}; use a later release of Weir", version));
    }
    BackupManifest manifest;
    id_ = number(member(root, "id"), 1, kIdMax);
    manifest.id = static_cast<std::uint64_t>(id_);
    manifest.time = number(member(root, "time"), 0, INT64_MAX);
    manifest.source = text(member(root, "source"));
    manifest.metadata = read_object(member(root, "metadata"));
    if (const Json& items = member(root, "lastMetadataBatch"); !items.is_null()) {
      manifest.last_metadata_batch = {
          Offset(number(item(items, 0), 1, INT64_MAX)),
          LeaderEpoch(int32(item(items, 1), INT32_MIN)),
          static_cast<std::uint32_t>(number(item(items, 2), 0, UINT32_MAX))};
    }
    for (const Json& entry : array(root, "partitions")) {
      BackedUpLog log = read_log(entry);
      require(manifest.logs.empty() || manifest.logs.back().name < log.name,
              "its partitions are not sorted");
      if (problem_ != nullptr) {
        break;
      }
      manifest.logs.push_back(std::move(log));
    }
    if (problem_ != nullptr) {
      return Error(Errc::kCorrupt, problem_);
    }
    return manifest;
  }

 private:
  BackedUpLog read_log(const Json& entry) {
    BackedUpLog log;
    log.name = {text(member(entry, "topic")), PartitionId(int32(member(entry, "partition"), 0))};
    require(validate_topic_name(log.name.topic).ok(), "a topic name is not valid");
    log.topic_id = uuid(member(entry, "topicId"));
    log.leader_epoch = LeaderEpoch(int32(member(entry, "leaderEpoch"), -1));
    log.log_start = offset(member(entry, "logStartOffset"));
    log.end = offset(member(entry, "endOffset"));
    log.tombstone_horizon = offset(member(entry, "tombstoneHorizon"));
    Offset covered = log.log_start;
    for (const Json& items : array(entry, "chunks")) {
      Chunk chunk = read_chunk(items);
      require((log.chunks.empty() ? chunk.from <= covered : chunk.from == covered) &&
                  chunk.end > covered,
              "the chunks of a partition are not adjacent");
      if (problem_ != nullptr) {
        break;
      }
      covered = chunk.end;
      log.chunks.push_back(std::move(chunk));
    }
    require(covered == log.end, "the chunks of a partition do not reach its end");
    return log;
  }

  Chunk read_chunk(const Json& items) {
    return {.object = read_object(items),
            .from = offset(item(items, 3)),
            .end = offset(item(items, 4)),
            .last_epoch = LeaderEpoch(int32(item(items, 5), INT32_MIN)),
            .last_crc = static_cast<std::uint32_t>(number(item(items, 6), 0, UINT32_MAX)),
            .segment = text(item(items, 7)).empty() ? Uuid() : uuid(item(items, 7))};
  }

  DataObject read_object(const Json& items) {
    DataObject object{static_cast<std::uint64_t>(number(item(items, 0), 1, id_)),
                      text(item(items, 1)),
                      static_cast<std::uint64_t>(number(item(items, 2), 1, kObjectBytesMax))};
    require(is_hash(object.sha256), "a hash is not valid");
    return object;
  }

  const Json& member(const Json& object, const char* name) const {
    const auto found = object.find(name);
    return found == object.end() ? none_ : *found;
  }
  const Json& item(const Json& items, std::size_t index) const {
    return items.is_array() && index < items.size() ? items[index] : none_;
  }
  const Json& array(const Json& object, const char* name) {
    const Json& value = member(object, name);
    return require(value.is_array(), "an array is missing") ? value : none_;
  }
  std::string text(const Json& value) {
    return require(value.is_string(), "a string is missing") ? value.get<std::string>() : "";
  }
  std::int64_t number(const Json& value, std::int64_t min, std::int64_t max) {
    const bool fits = value.is_number_integer() &&
                      (!value.is_number_unsigned() || value.get<std::uint64_t>() <= INT64_MAX);
    const std::int64_t found = fits ? value.get<std::int64_t>() : min;
    return require(fits && found >= min && found <= max, "a number is missing or out of range")
               ? found
               : min;
  }
  std::int32_t int32(const Json& value, std::int32_t min) {
    return static_cast<std::int32_t>(number(value, min, INT32_MAX));
  }
  Offset offset(const Json& value) { return Offset(number(value, 0, INT64_MAX)); }
  Uuid uuid(const Json& value) {
    const Result<Uuid> id = Uuid::parse(text(value));
    return require(id.ok(), "an id is not valid") ? *id : Uuid();
  }
  bool require(bool holds, const char* problem) {
    if (!holds && problem_ == nullptr) {
      problem_ = problem;
    }
    return holds;
  }

  const Json none_ = nullptr;
  std::int64_t id_ = 0;
  const char* problem_ = nullptr;
};

}  // namespace

std::string DataObject::key() const {
  return fmt::format("{}{:010}-{}", kDataPrefix, backup, sha256);
}

std::vector<const DataObject*> BackupManifest::objects() const {
  std::vector<const DataObject*> all{&metadata};
  for (const BackedUpLog& log : logs) {
    for (const Chunk& chunk : log.chunks) {
      all.push_back(&chunk.object);
    }
  }
  return all;
}

BackupInfo BackupManifest::info() const {
  BackupInfo summary{.id = id, .time = time, .partitions = logs.size()};
  for (const BackedUpLog& log : logs) {
    summary.topics += log.name.partition == PartitionId(0) ? 1U : 0U;
  }
  for (const DataObject* object : objects()) {
    summary.bytes += object->size;
    summary.added_bytes += object->backup == id ? object->size : 0;
  }
  return summary;
}

std::string with_manifest_checksum(std::string_view members) {
  return fmt::format(R"({{"crc32c":"{:08x}",{})", crc32c(members), members);
}

std::string encode_backup_manifest(const BackupManifest& manifest) {
  std::string text = fmt::format(R"("version":{},"id":{},"time":{},"source":{},"metadata":[{}],)",
                                 kFormatVersion, manifest.id, manifest.time,
                                 json_string(manifest.source), object_items(manifest.metadata));
  if (const std::optional<LastBatch>& last = manifest.last_metadata_batch) {
    text += fmt::format(R"("lastMetadataBatch":[{},{},{}],)", last->end.value(),
                        last->epoch.value(), last->crc);
  }
  text += R"("partitions":[)";
  for (const BackedUpLog& log : manifest.logs) {
    text += &log == manifest.logs.data() ? "\n" : ",\n";
    append_log(log, text);
  }
  text += "]}\n";
  return with_manifest_checksum(text);
}

Result<BackupManifest> parse_backup_manifest(std::string_view text) {
  if (text.size() < kChecksumBytes || with_manifest_checksum(text.substr(kChecksumBytes)) != text) {
    return Error(Errc::kCorrupt, "its checksum does not match");
  }
  const nlohmann::json root = nlohmann::json::parse(text, nullptr, false);
  if (!root.is_object()) {
    return Error(Errc::kCorrupt, "it is not a JSON object");
  }
  return ManifestReader().read(root);
}

std::string backup_manifest_key(std::uint64_t id) {
  return fmt::format("{}{:010}.json", kManifestsPrefix, id);
}

std::optional<std::uint64_t> parse_backup_manifest_key(std::string_view key) {
  const std::optional<std::uint64_t> id =
      parse_id(key.substr(std::min(key.size(), kManifestsPrefix.size()), kIdDigits));
  return id && backup_manifest_key(*id) == key ? id : std::nullopt;
}

std::optional<DataObject> parse_data_object(const ObjectInfo& listed) {
  if (listed.key.size() != kDataPrefix.size() + kIdDigits + 1 + kHashDigits) {
    return std::nullopt;
  }
  const std::string_view name = std::string_view(listed.key).substr(kDataPrefix.size());
  const DataObject object{parse_id(name.substr(0, kIdDigits)).value_or(0),
                          std::string(name.substr(kIdDigits + 1)), listed.size};
  return object.backup > 0 && is_hash(object.sha256) && object.key() == listed.key
             ? std::optional(object)
             : std::nullopt;
}

}  // namespace weir::log::backup
