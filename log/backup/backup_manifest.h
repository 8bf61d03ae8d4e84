#pragma once

#include "log/format/record/batch_header.h"

#include <weir/log/backup.h>

#include <compare>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

// The manifest of a backup and the keys of its objects (docs/internals/formats/backup.md).

namespace weir::log::backup {

inline constexpr std::string_view kManifestsPrefix = "backups/manifests/";
inline constexpr std::string_view kDataPrefix = "backups/data/";

struct DataObject {
  std::uint64_t backup = 0;  // the id of the backup that wrote it
  std::string sha256 = {};   // 64 lower-case hex digits
  std::uint64_t size = 0;

  std::string key() const;
  friend bool operator==(const DataObject&, const DataObject&) = default;
};

// Two logs that have the same batch at the same offset and leader epoch agree on all earlier ones.
struct LastBatch {
  Offset end = {};
  LeaderEpoch epoch = {};
  std::uint32_t crc = 0;

  static LastBatch of(const BatchHeader& header) {
    return {header.next_offset(), header.leader_epoch, header.crc};
  }
  friend bool operator==(const LastBatch&, const LastBatch&) = default;
};

// The batches that a partition has in the offsets [from, end).
struct Chunk {
  DataObject object = {};
  Offset from = {};
  Offset end = {};
  LeaderEpoch last_epoch = {};  // of its last batch
  std::uint32_t last_crc = 0;
  Uuid segment = {};  // in a compacted partition, the CutSegment that it was read from

  LastBatch last_batch() const { return {end, last_epoch, last_crc}; }
  friend bool operator==(const Chunk&, const Chunk&) = default;
};

struct BackedUpLog {
  TopicPartition name = {};
  Uuid topic_id = {};
  LeaderEpoch leader_epoch = {};
  Offset log_start = {};
  Offset end = {};
  Offset tombstone_horizon = {};
  // Adjacent. The first holds the log start and the last ends at `end`; none if the log is empty.
  std::vector<Chunk> chunks = {};

  friend bool operator==(const BackedUpLog&, const BackedUpLog&) = default;
};

struct BackupManifest {
  std::uint64_t id = 0;
  Timestamp time = 0;
  std::string source = {};                            // identifies the directory or the cluster
  DataObject metadata = {};                           // a snapshot of the metadata log
  std::vector<BackedUpLog> logs = {};                 // sorted by name
  std::optional<LastBatch> last_metadata_batch = {};  // unknown to 0.3

  // The metadata, then the chunks. One object may occur more than once.
  std::vector<const DataObject*> objects() const;
  BackupInfo info() const;
  friend bool operator==(const BackupManifest&, const BackupManifest&) = default;
};

std::string encode_backup_manifest(const BackupManifest& manifest);
// Errors: kCorrupt, kUnsupported (a later version).
Result<BackupManifest> parse_backup_manifest(std::string_view text);
// Puts the checksum before `members`, which is a JSON object without its opening brace.
std::string with_manifest_checksum(std::string_view members);

std::string backup_manifest_key(std::uint64_t id);
// Each is nullopt for a key that no backup writes.
std::optional<std::uint64_t> parse_backup_manifest_key(std::string_view key);
std::optional<DataObject> parse_data_object(const ObjectInfo& listed);

}  // namespace weir::log::backup
