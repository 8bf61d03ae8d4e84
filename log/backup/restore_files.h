#pragma once

#include "log/backup/backup_store.h"
#include "log/backup/restore_segments.h"
#include "log/directory/meta_properties.h"

#include <optional>

namespace weir::log::backup {

// Writes the files from which recovery can build a whole data directory.
//
// Threading: confined to its owner. The arguments outlive it.
class RestoredFiles {
 public:
  struct Ports {
    FileSystem& files;
    const BackupTransferOptions& options;
    Rng& rng;
    ObjectStore* remote = nullptr;  // null: tiered records go to the disk too
  };

  RestoredFiles(const Ports& ports, const std::string& path, const BackupManifest& manifest,
                const MetadataImage& image)
      : ports_(ports), layout_(path), manifest_(manifest), image_(image) {}

  Status check_space() const;
  Status write_partitions(const BackupStore& store);
  Status write_other_files(const std::string& cluster_id) const;

  // These two require write_partitions().
  // The logs as they are on the disk, without their chunks.
  std::vector<BackedUpLog> local_logs() const;
  const RemoteCheckpoint& tiered() const { return tiered_; }

 private:
  bool goes_to_remote(const BackedUpLog& log) const;
  Status begin_partition(const BackedUpLog& log, std::optional<SegmentRestorer>& segments) const;
  Status finish_partition(const BackedUpLog& log, SegmentRestorer& segments);

  const Ports ports_;
  const DirectoryLayout layout_;
  const BackupManifest& manifest_;
  const MetadataImage& image_;
  RemoteCheckpoint tiered_;
};

}  // namespace weir::log::backup
