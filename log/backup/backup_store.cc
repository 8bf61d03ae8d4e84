#include "log/backup/backup_store.h"

#include "log/format/metadata/metadata_snapshot.h"
#include "log/format/record/sha256.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace weir::log::backup {
namespace {

Status check_chunk_batches(ByteView bytes, const Chunk& chunk) {
  LastBatch last{chunk.from};
  WEIR_TRY(for_each_batch(bytes, [&last](const BatchHeader& header, ByteView /*batch*/) -> Status {
    if (header.base_offset < last.end || header.next_offset() <= header.base_offset) {
      return Error(Errc::kCorrupt, "its offsets do not rise");
    }
    last = LastBatch::of(header);
    return {};
  }));
  if (last != chunk.last_batch()) {
    return Error(Errc::kCorrupt,
                 fmt::format("it ends with another batch, before offset {}", last.end.value()));
  }
  return {};
}

Status check_same_partitions(const MetadataImage& image, const BackupManifest& manifest) {
  std::size_t count = 0;
  for (const auto& [topic_name, topic] : image.topics()) {
    for (TopicPartition name{topic_name, PartitionId(0)};
         std::cmp_less(name.partition.value(), image.partitions(topic.id).size());
         name.partition = name.partition.next(), ++count) {
      const auto log = std::ranges::lower_bound(manifest.logs, name, {}, &BackedUpLog::name);
      if (log == manifest.logs.end() || log->name != name || log->topic_id != topic.id) {
        return Error(Errc::kCorrupt, fmt::format("the manifest lacks {}", name.to_string()));
      }
    }
  }
  return count == manifest.logs.size()
             ? Status()
             : Error(Errc::kCorrupt, "its partitions are not those of the manifest");
}

}  // namespace

Status for_each_batch(ByteView bytes,
                      const std::function<Status(const BatchHeader&, ByteView)>& visit) {
  while (!bytes.empty()) {
    if (bytes.size() < kBatchHeaderBytes) {
      return Error(Errc::kCorrupt, "it ends within a batch header");
    }
    WEIR_TRY_ASSIGN(const BatchHeader header, read_batch_header(bytes, bytes.size()));
    const ByteView batch = bytes.substr(0, header.size_bytes());
    WEIR_TRY(verify_batch(batch));
    WEIR_TRY(visit(header, batch));
    bytes.remove_prefix(batch.size());
  }
  return {};
}

Result<std::vector<std::uint64_t>> BackupStore::ids() const {
  WEIR_TRY_ASSIGN(const std::vector<ObjectInfo> listed, with_backoff(options_, [this] {
                    return list_objects(store_, std::string(kManifestsPrefix));
                  }));
  std::vector<std::uint64_t> all;
  for (const ObjectInfo& object : listed) {
    if (const std::optional<std::uint64_t> id = parse_backup_manifest_key(object.key)) {
      all.push_back(*id);
    }
  }
  return all;
}

Result<BackupManifest> BackupStore::read_manifest(std::optional<std::uint64_t> id) const {
  if (!id) {
    WEIR_TRY_ASSIGN(const std::vector<std::uint64_t> all, ids());
    if (all.empty()) {
      return Error(Errc::kNotFound,
                   fmt::format("{} has no complete backup; check the URL, or take one with "
                               "`weir backup`",
                               url()));
    }
    id = all.back();
  }
  const std::string key = backup_manifest_key(*id);
  const Result<StoredObject> object = with_backoff(options_, [&] { return store_.get(key); });
  if (!object.ok() && object.error().code() == Errc::kNotFound) {
    return Error(Errc::kNotFound,
                 fmt::format("{} has no backup {}; see `weir backup list`", url(), *id));
  }
  WEIR_TRY(object.status());
  Result<BackupManifest> manifest = parse_backup_manifest(object->bytes);
  if (manifest.ok() && manifest->id != *id) {
    manifest = Error(Errc::kCorrupt, fmt::format("it belongs to backup {}", manifest->id));
  }
  if (!manifest.ok()) {
    return std::move(manifest).error().with_context(fmt::format("manifest {} of {}", key, url()));
  }
  return manifest;
}

Status BackupStore::commit(const BackupManifest& manifest) const {
  Error overtaken(Errc::kExists,
                  fmt::format("another backup to {} was completed while this one ran, so "
                              "this one is dropped; run one `weir backup` at a time",
                              url()));
  WEIR_TRY_ASSIGN(const std::vector<std::uint64_t> before, ids());
  if (!before.empty() && before.back() >= manifest.id) {
    return overtaken;
  }
  const std::string key = backup_manifest_key(manifest.id);
  const std::string text = encode_backup_manifest(manifest);
  WEIR_TRY(with_backoff(options_, [&]() -> Status {
    const Result<std::string> put = store_.put(key, text, PutCondition::if_absent());
    if (!put.ok() && put.error().code() != Errc::kExists) {
      return put.status();
    }
    // A refusal may follow a request of this backup whose reply was lost. A success may have been
    // overwritten, if the store's conditions are not atomic and the probe missed that.
    const Result<StoredObject> present = store_.get(key);
    if (!present.ok() && present.error().code() != Errc::kNotFound) {
      return present.status();
    }
    return present.ok() && present->bytes == text ? Status() : Status(overtaken);
  }));
  // The key was also free if later backups have removed another one with this id, and with it the
  // objects of this one.
  WEIR_TRY_ASSIGN(const std::vector<std::uint64_t> after, ids());
  if (!after.empty() && after.back() > manifest.id) {
    WEIR_TRY(remove(key));
    return overtaken;
  }
  return {};
}

Result<std::vector<DataObject>> BackupStore::list_data() const {
  WEIR_TRY_ASSIGN(const std::vector<ObjectInfo> listed, with_backoff(options_, [this] {
                    return list_objects(store_, std::string(kDataPrefix));
                  }));
  std::vector<DataObject> all;
  for (const ObjectInfo& entry : listed) {
    if (std::optional<DataObject> object = parse_data_object(entry)) {
      // Like a truncated object, an archived one must not be reused, but is still pruned.
      object->size = entry.is_archived ? 0 : object->size;
      all.push_back(*std::move(object));
    }
  }
  return all;
}

Status BackupStore::write(const DataObject& object, ByteView bytes) const {
  return with_backoff(options_, [&] { return store_.put(object.key(), bytes, {}).status(); });
}

Status BackupStore::remove(const std::string& key) const {
  return with_backoff(options_, [&] { return store_.remove(key); });
}

Result<std::string> BackupStore::read(const DataObject& object) const {
  Result<StoredObject> stored = with_backoff(options_, [&] { return store_.get(object.key()); });
  if (!stored.ok() && stored.error().code() == Errc::kNotFound) {
    return Error(Errc::kCorrupt, "it is missing");
  }
  WEIR_TRY(stored.status());
  if (stored->bytes.size() != object.size || sha256_hex(stored->bytes) != object.sha256) {
    return Error(Errc::kCorrupt, "its content does not match its SHA-256");
  }
  return std::move(stored->bytes);
}

Error BackupStore::damaged(const DataObject& object, std::string_view content,
                           const Error& cause) const {
  if (cause.code() != Errc::kCorrupt) {
    return cause;
  }
  return {Errc::kCorrupt, fmt::format("object {} of {}, with {}: {}", object.key(), url(), content,
                                      cause.message())};
}

Result<std::string> BackupStore::read_chunk(const TopicPartition& name, const Chunk& chunk) const {
  Result<std::string> bytes = read(chunk.object);
  const Status intact = bytes.ok() ? check_chunk_batches(*bytes, chunk) : bytes.status();
  if (!intact.ok()) {
    return damaged(chunk.object,
                   fmt::format("offsets {} to {} of {}", chunk.from.value(), chunk.end.value() - 1,
                               name.to_string()),
                   intact.error());
  }
  return bytes;
}

Result<MetadataImage> BackupStore::read_metadata(const BackupManifest& manifest) const {
  const Result<std::string> bytes = read(manifest.metadata);
  Result<LoadedSnapshot> snapshot = bytes.ok() ? parse_snapshot({}, *bytes) : bytes.error();
  const Status intact =
      snapshot.ok() ? check_same_partitions(snapshot->image, manifest) : snapshot.status();
  if (!intact.ok()) {
    return damaged(manifest.metadata, "the metadata", intact.error());
  }
  return std::move(snapshot->image);
}

}  // namespace weir::log::backup
