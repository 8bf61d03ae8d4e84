#pragma once

#include "log/backup/backup_manifest.h"
#include "log/backup/backup_retry.h"
#include "log/format/metadata/metadata_image.h"
#include "log/format/record/batch_header.h"

#include <functional>

namespace weir::log::backup {

// Calls `visit` with each batch of `bytes`, after it has checked the CRC.
// Errors: kCorrupt, kUnsupported; that of `visit`.
Status for_each_batch(ByteView bytes,
                      const std::function<Status(const BatchHeader&, ByteView)>& visit);

// The backups in an object store. Every request is repeated during an outage.
//
// Threading: thread-safe. Both arguments outlive it.
class BackupStore {
 public:
  BackupStore(ObjectStore& store, const BackupTransferOptions& options)
      : store_(store), options_(options) {}

  std::string url() const { return store_.url(); }

  // Ascending.
  Result<std::vector<std::uint64_t>> ids() const;
  // Without `id`, the newest. Errors: kNotFound, kCorrupt, kUnsupported.
  Result<BackupManifest> read_manifest(std::optional<std::uint64_t> id) const;
  // Completes a backup. Errors: kExists if another one has that id or a later one.
  Status commit(const BackupManifest& manifest) const;

  Result<std::vector<DataObject>> list_data() const;
  Status write(const DataObject& object, ByteView bytes) const;
  Status remove(const std::string& key) const;

  // These two verify what they read. Errors: kCorrupt, also if the object is missing.
  Result<std::string> read_chunk(const TopicPartition& name, const Chunk& chunk) const;
  // The image has exactly the partitions of the manifest.
  Result<MetadataImage> read_metadata(const BackupManifest& manifest) const;

 private:
  Result<std::string> read(const DataObject& object) const;
  Error damaged(const DataObject& object, std::string_view content, const Error& cause) const;

  ObjectStore& store_;
  const BackupTransferOptions& options_;
};

}  // namespace weir::log::backup
