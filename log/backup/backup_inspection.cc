#include "log/backup/backup_store.h"
#include "log/backup/backup_transfers.h"

#include <weir/log/backup.h>

namespace weir::log {
namespace {

// Adds a damaged object to the report, and returns any other error.
Status note_backup_damage(const Status& read, BackupVerification& report) {
  constexpr std::size_t kProblemsMax = 100;
  if (read.ok() || read.error().code() != Errc::kCorrupt) {
    return read;
  }
  if (report.damaged_objects++ < kProblemsMax) {
    report.problems.push_back(read.error().message());
  }
  return {};
}

}  // namespace

Result<std::vector<BackupInfo>> list_backups(ObjectStore& store,
                                             const BackupTransferOptions& options) {
  const backup::BackupStore backups(store, options);
  WEIR_TRY_ASSIGN(const std::vector<std::uint64_t> ids, backups.ids());
  std::vector<BackupInfo> all;
  for (const std::uint64_t id : ids) {
    const Result<backup::BackupManifest> manifest = backups.read_manifest(id);
    if (manifest.ok()) {
      all.push_back(manifest->info());
    } else if (const Errc code = manifest.error().code();
               code == Errc::kCorrupt || code == Errc::kUnsupported) {
      all.push_back({.id = id, .manifest = manifest.status()});
    } else if (code != Errc::kNotFound) {  // otherwise it has just been removed
      return manifest.error();
    }
  }
  return all;
}

Result<BackupVerification> verify_backup(ObjectStore& store, std::optional<std::uint64_t> id,
                                         const BackupTransferOptions& options) {
  const backup::BackupStore backups(store, options);
  WEIR_TRY_ASSIGN(const backup::BackupManifest manifest, backups.read_manifest(id));
  BackupVerification report;
  report.backup = manifest.info();
  WEIR_TRY(note_backup_damage(backups.read_metadata(manifest).status(), report));
  std::uint64_t done = manifest.metadata.size;
  const auto complete = [&](const Status& read, std::uint64_t bytes) {
    done += bytes;
    if (options.on_progress) {
      options.on_progress(
          {done, static_cast<double>(done) / static_cast<double>(report.backup.bytes)});
    }
    return note_backup_damage(read, report);
  };
  backup::Transfers transfers(options.parallelism);
  for (const backup::BackedUpLog& log : manifest.logs) {
    for (const backup::Chunk& chunk : log.chunks) {
      WEIR_TRY(backup::check_not_cancelled(options));
      WEIR_TRY(transfers.start([&]() -> backup::Transfers::Completion {
        return std::bind_front(complete, backups.read_chunk(log.name, chunk).status(),
                               chunk.object.size);
      }));
    }
  }
  WEIR_TRY(transfers.finish());
  if (report.damaged_objects > 0) {
    WEIR_TRY(
        backups.read_manifest(manifest.id));  // a backup that was removed meanwhile is not damaged
  }
  return report;
}

}  // namespace weir::log
