#include "log/storage/remote/manifest.h"

#include "log/storage/remote/bucket.h"
#include "log/storage/remote/json_fields.h"

#include <weir/runtime/crc32c.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace weir::log {
namespace {

// Low enough that the sum over all segments cannot overflow.
constexpr std::int64_t kRemoteSegmentBytesMax = std::int64_t{1} << 36;

std::string manifest_trailer(std::string_view body) {
  return fmt::format("\"crc32c\":\"{:08x}\"}}\n", crc32c(body));
}

std::string remote_segment_stem(const Manifest& manifest, const RemoteSegment& segment) {
  return fmt::format("{}{:020}-{}-{:016x}", partition_prefix(manifest.name, manifest.topic_id),
                     segment.base_offset.value(), segment.leader_epoch.value(), segment.nonce);
}

Status check_manifest(const Manifest& manifest, Errc code) {
  const std::int32_t partition = manifest.name.partition.value();
  if (manifest.name.topic.empty() || partition < 0 || partition >= manifest.partitions ||
      manifest.log_start < Offset(0)) {
    return Error(
        code,
        fmt::format("partition {} of {} of topic \"{}\" with log start {} is invalid", partition,
                    manifest.partitions, manifest.name.topic, manifest.log_start.value()));
  }
  Offset end(0);
  for (const RemoteSegment& segment : manifest.segments) {
    if (segment.base_offset < end || segment.next_offset <= segment.base_offset) {
      return Error(
          code, fmt::format("the segment with offsets [{}, {}) cannot follow offset {}",
                            segment.base_offset.value(), segment.next_offset.value(), end.value()));
    }
    end = segment.next_offset;
  }
  return {};
}

LeaderEpoch read_epoch_field(BucketJsonFields& fields, const nlohmann::json& object,
                             const char* name) {
  return LeaderEpoch(static_cast<std::int32_t>(fields.integer(object, name, INT32_MIN, INT32_MAX)));
}

RemoteSegment read_remote_segment(BucketJsonFields& fields, const nlohmann::json& object) {
  RemoteSegment segment;
  segment.base_offset = Offset(fields.integer(object, "baseOffset", 0));
  segment.next_offset = Offset(fields.integer(object, "nextOffset", 0));
  segment.leader_epoch = read_epoch_field(fields, object, "leaderEpoch");
  segment.nonce = fields.hex(object, "nonce", 16);
  segment.size_bytes =
      static_cast<std::uint64_t>(fields.integer(object, "bytes", 0, kRemoteSegmentBytesMax));
  segment.crc = static_cast<std::uint32_t>(fields.hex(object, "crc32c", 8));
  segment.max_timestamp = fields.integer(object, "maxTimestamp", INT64_MIN);
  segment.uploaded_ms = fields.integer(object, "uploadedMs", INT64_MIN);
  segment.last_epoch = read_epoch_field(fields, object, "lastBatchEpoch");
  segment.last_crc = static_cast<std::uint32_t>(fields.hex(object, "lastBatchCrc", 8));
  return segment;
}

Manifest read_manifest_fields(BucketJsonFields& fields, const nlohmann::json& document) {
  Manifest manifest;
  manifest.name.topic = fields.text(document, "topic");
  if (const Result<Uuid> id = Uuid::parse(fields.text(document, "topicId")); id.ok()) {
    manifest.topic_id = *id;
  } else {
    fields.reject("topicId");
  }
  manifest.name.partition =
      PartitionId(static_cast<std::int32_t>(fields.integer(document, "partition", 0, INT32_MAX)));
  manifest.partitions =
      static_cast<std::int32_t>(fields.integer(document, "partitions", 1, INT32_MAX));
  manifest.leader_epoch = read_epoch_field(fields, document, "leaderEpoch");
  manifest.revision = fields.integer(document, "revision", 0, INT64_MAX - 1);
  manifest.written_ms = fields.integer(document, "writtenMs", INT64_MIN);
  manifest.log_start = Offset(fields.integer(document, "logStartOffset", 0));
  if (const auto* config = fields.find(document, "config", nlohmann::json::value_t::object)) {
    for (const auto& entry : config->items()) {
      if (entry.value().is_string()) {
        manifest.config[entry.key()] = entry.value().get<std::string>();
      } else {
        fields.reject("config");
      }
    }
  }
  if (const auto* segments = fields.find(document, "segments", nlohmann::json::value_t::array)) {
    manifest.segments.reserve(segments->size());
    for (const nlohmann::json& segment : *segments) {
      manifest.segments.push_back(read_remote_segment(fields, segment));
    }
  }
  return manifest;
}

}  // namespace

Offset Manifest::tiered_end() const {
  return segments.empty() ? log_start : std::max(log_start, segments.back().next_offset);
}

std::uint64_t Manifest::size_bytes() const {
  std::uint64_t bytes = 0;
  for (const RemoteSegment& segment : segments) {
    bytes += segment.size_bytes;
  }
  return bytes;
}

const RemoteSegment* Manifest::segment_from(Offset offset) const {
  const auto found = std::ranges::upper_bound(segments, offset, {}, &RemoteSegment::next_offset);
  return found == segments.end() ? nullptr : &*found;
}

std::string topic_prefix(std::string_view topic, const Uuid& id) {
  constexpr std::size_t kNameCharactersMax = 200;  // a file name has at most 255 bytes
  std::string name(topic.substr(0, kNameCharactersMax));
  if (name.starts_with('.')) {
    name.front() = '_';
  }
  return fmt::format("{}{}-{}/", kTopicsPrefix, name, id.to_string());
}

std::string partition_prefix(const TopicPartition& name, const Uuid& topic_id) {
  return fmt::format("{}{}/", topic_prefix(name.topic, topic_id), name.partition.value());
}

std::string manifest_key(const TopicPartition& name, const Uuid& topic_id) {
  return partition_prefix(name, topic_id) + "manifest.json";
}

std::string segment_log_key(const Manifest& manifest, const RemoteSegment& segment) {
  return remote_segment_stem(manifest, segment) + ".log";
}

std::string segment_meta_key(const Manifest& manifest, const RemoteSegment& segment) {
  return remote_segment_stem(manifest, segment) + ".meta";
}

std::string encode_manifest(const Manifest& manifest) {
  std::string text = fmt::format(
      R"({{"version":{},"topic":{},"topicId":"{}","partition":{},"partitions":{},)"
      R"("leaderEpoch":{},"revision":{},"writtenMs":{},"logStartOffset":{},)"
      "\n\"config\":{{",
      kBucketFormatVersion, json_string(manifest.name.topic), manifest.topic_id.to_string(),
      manifest.name.partition.value(), manifest.partitions, manifest.leader_epoch.value(),
      manifest.revision, manifest.written_ms, manifest.log_start.value());
  std::string_view separator;
  for (const auto& [key, value] : manifest.config) {
    text += fmt::format("{}{}:{}", separator, json_string(key), json_string(value));
    separator = ",";
  }
  text += "},\n\"segments\":[";
  separator = "\n";
  for (const RemoteSegment& segment : manifest.segments) {
    text += fmt::format(R"({}{{"baseOffset":{},"nextOffset":{},"leaderEpoch":{},"nonce":"{:016x}",)"
                        R"("bytes":{},"crc32c":"{:08x}","maxTimestamp":{},"uploadedMs":{},)"
                        R"("lastBatchEpoch":{},"lastBatchCrc":"{:08x}"}})",
                        separator, segment.base_offset.value(), segment.next_offset.value(),
                        segment.leader_epoch.value(), segment.nonce, segment.size_bytes,
                        segment.crc, segment.max_timestamp, segment.uploaded_ms,
                        segment.last_epoch.value(), segment.last_crc);
    separator = ",\n";
  }
  text += "],\n";
  return text + manifest_trailer(text);
}

Result<Manifest> parse_manifest(std::string_view text) {
  WEIR_TRY_ASSIGN(const nlohmann::json document, parse_bucket_json(text));
  const std::size_t body = text.size() - std::min(text.size(), manifest_trailer("").size());
  if (text.substr(body) != manifest_trailer(text.substr(0, body))) {
    return Error(Errc::kCorrupt, "its checksum is wrong");
  }
  BucketJsonFields fields;
  Manifest manifest = read_manifest_fields(fields, document);
  WEIR_TRY(fields.status());
  WEIR_TRY(check_manifest(manifest, Errc::kCorrupt));
  return manifest;
}

Result<std::optional<StoredManifest>> read_manifest(ObjectStore& store, const TopicPartition& name,
                                                    const Uuid& topic_id) {
  const std::string key = manifest_key(name, topic_id);
  Result<StoredObject> object = store.get(key);
  if (!object.ok() && object.error().code() == Errc::kNotFound) {
    return std::optional<StoredManifest>();
  }
  WEIR_TRY(object.status());
  Result<Manifest> manifest = parse_manifest(object->bytes);
  if (manifest.ok() && manifest_key(manifest->name, manifest->topic_id) != key) {
    manifest = Error(Errc::kCorrupt, fmt::format("it describes {}", manifest->name.to_string()));
  }
  if (!manifest.ok()) {
    return std::move(manifest).error().with_context(
        fmt::format("cannot use the manifest {}/{}", store.url(), key));
  }
  return std::optional(StoredManifest{*std::move(manifest), std::move(object->version)});
}

Result<StoredManifest> write_manifest(ObjectStore& store, StoredManifest changed) {
  WEIR_TRY(check_manifest(changed.manifest, Errc::kInvalidArgument));
  ++changed.manifest.revision;
  const std::string key = manifest_key(changed.manifest.name, changed.manifest.topic_id);
  const std::string text = encode_manifest(changed.manifest);
  Result<std::string> written =
      store.put(key, text,
                changed.version.empty() ? PutCondition::if_absent()
                                        : PutCondition::if_version(changed.version));
  if (written.ok()) {
    changed.version = *std::move(written);
    return changed;
  }
  const Errc code = written.error().code();
  const bool was_refused = code == Errc::kExists || code == Errc::kFenced;
  if (!was_refused && !is_retriable(code)) {
    return written.error();
  }
  Result<StoredObject> present = store.get(key);
  if (present.ok() && present->bytes == text) {
    changed.version = std::move(present->version);
    return changed;
  }
  if (was_refused || (present.ok() && present->version != changed.version)) {
    return Error(Errc::kFenced,
                 fmt::format("the manifest {}/{} was changed by another write", store.url(), key));
  }
  return written.error();
}

}  // namespace weir::log
