#include "log/backup/backup_store.h"
#include "log/backup/backup_transfers.h"
#include "log/backup/restore_metadata.h"
#include "log/backup/restore_recovery.h"
#include "log/backup/restore_segments.h"
#include "log/backup/restore_target.h"
#include "log/directory/cleaner_memory.h"
#include "log/directory/meta_properties.h"
#include "log/directory/topic_rules.h"
#include "log/format/record/segment_names.h"
#include "log/storage/partition/checkpoint_file.h"

#include <weir/log/backup.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>

namespace weir::log::backup {
namespace {

// Writes the files from which recovery can build a whole data directory.
class DirectoryFiller {
 public:
  DirectoryFiller(FileSystem& files, const std::string& path, const BackupManifest& manifest,
                  const MetadataImage& image)
      : files_(files), layout_(path), manifest_(manifest), image_(image) {}

  Status check_space() const {
    const std::uint64_t needed = manifest_.info().bytes;
    const Result<DiskSpace> space = files_.disk_space(layout_.root);
    if (space.ok() && space->available_bytes < needed) {
      return Error(Errc::kNoSpace,
                   fmt::format("backup {} has {} bytes, including tiered records, and the disk has "
                               "{} free; restore to a larger one",
                               manifest_.id, needed, space->available_bytes));
    }
    return {};
  }

  Status write_partitions(const BackupStore& store, const BackupTransferOptions& options) const {
    const auto total = static_cast<double>(manifest_.info().bytes);
    std::uint64_t done = manifest_.metadata.size;
    std::optional<SegmentRestorer> segments;
    const auto write = [&](const BackedUpLog* log, const Chunk* chunk,
                           const Result<std::string>& bytes) -> Status {
      WEIR_TRY(bytes.status());
      if (chunk == &log->chunks.front()) {
        WEIR_TRY(begin_partition(*log, segments));
      }
      WEIR_TRY(segments->append(*bytes));
      done += bytes->size();
      if (options.on_progress) {
        options.on_progress({done, static_cast<double>(done) / total});
      }
      return chunk == &log->chunks.back() ? segments->finish() : Status();
    };
    Transfers transfers(options.parallelism);
    for (const BackedUpLog& log : manifest_.logs) {
      WEIR_TRY(write_if_emptied(log));
      for (const Chunk& chunk : log.chunks) {
        WEIR_TRY(check_not_cancelled(options));
        WEIR_TRY(transfers.start([&]() -> Transfers::Completion {
          return std::bind_front(write, &log, &chunk, store.read_chunk(log.name, chunk));
        }));
      }
    }
    return transfers.finish();
  }

  // The cluster id is new, so that the directory cannot write to the buckets of the original.
  Status write_other_files(Rng& rng, Timestamp now) const {
    const MetaProperties identity{rng.uuid().to_string(), kNodeId, rng.uuid()};
    const std::string metadata = join_path(layout_.log, metadata_partition().to_string());
    WEIR_TRY(files_.create_directories(metadata));
    WEIR_TRY(files_.create_directories(layout_.wal));
    WEIR_TRY(replace_file(
        files_, join_path(metadata, segment_file_name(Offset(0), kLogSuffix)),
        restored_metadata_log(image_, manifest_, {identity.directory_id, rng.uuid(), now})));
    OffsetCheckpoint log_starts;
    TombstoneHorizons horizons;
    for (const BackedUpLog& log : manifest_.logs) {
      if (log.end > Offset(0)) {
        log_starts[log.name] = log.log_start;
      }
      if (log.tombstone_horizon > Offset(0)) {
        horizons[{log.topic_id, log.name.partition}] = log.tombstone_horizon;
      }
    }
    WEIR_TRY(write_offset_checkpoint(files_, layout_.log_starts, log_starts));
    WEIR_TRY(write_tombstone_horizons(files_, layout_.tombstone_horizons, horizons));
    return replace_file(files_, layout_.meta_properties, identity.encode());
  }

 private:
  Status begin_partition(const BackedUpLog& log, std::optional<SegmentRestorer>& segments) const {
    segments.emplace(files_, join_path(layout_.log, log.name.to_string()),
                     partition_settings_of(*image_.find(log.name.topic)));
    return segments->begin(log);
  }

  // A partition whose records were all deleted keeps its offset in the name of an empty segment.
  Status write_if_emptied(const BackedUpLog& log) const {
    if (!log.chunks.empty() || log.end == Offset(0)) {
      return {};
    }
    std::optional<SegmentRestorer> segments;
    WEIR_TRY(begin_partition(log, segments));
    return segments->finish();
  }

  FileSystem& files_;
  const DirectoryLayout layout_;
  const BackupManifest& manifest_;
  const MetadataImage& image_;
};

Result<RestoreResult> restore_manifest(const BackupStore& store, const BackupManifest& manifest,
                                       const std::string& path, const RestoreOptions& options) {
  FileSystem& files = options.files != nullptr ? *options.files : posix_file_system();
  const Clock& clock = clock_of(options.transfer);
  Rng rng(options.seed != 0 ? options.seed : entropy_seed());
  WEIR_TRY_ASSIGN(RestoreTarget target, RestoreTarget::claim(files, path));
  WEIR_TRY_ASSIGN(const MetadataImage image, store.read_metadata(manifest));
  const DirectoryFiller filler(files, target.staging(), manifest, image);
  WEIR_TRY(filler.check_space());
  WEIR_TRY(filler.write_partitions(store, options.transfer));
  WEIR_TRY(filler.write_other_files(rng, clock.now()));
  WEIR_TRY_ASSIGN(const std::uint64_t aborted,
                  recover_restored(files, clock, target.staging(), manifest, rng.next()));
  WEIR_TRY(check_not_cancelled(options.transfer));
  WEIR_TRY(target.publish());
  return RestoreResult{manifest.info(), aborted};
}

}  // namespace
}  // namespace weir::log::backup

namespace weir::log {

Result<RestoreResult> restore_backup(ObjectStore& store, const std::string& path,
                                     const RestoreOptions& options) {
  const backup::BackupStore backups(store, options.transfer);
  WEIR_TRY_ASSIGN(const backup::BackupManifest manifest, backups.read_manifest(options.id));
  Result<RestoreResult> result = backup::restore_manifest(backups, manifest, path, options);
  if (result.ok() || result.error().code() != Errc::kCorrupt) {
    return result;
  }
  WEIR_TRY(
      backups.read_manifest(manifest.id));  // a backup that was removed meanwhile is not damaged
  return Error(Errc::kCorrupt, fmt::format("cannot restore backup {}: {}; choose another one with "
                                           "--backup",
                                           manifest.id, result.error().message()));
}

}  // namespace weir::log
