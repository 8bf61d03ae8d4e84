#include "log/backup/restore_files.h"
#include "log/backup/restore_recovery.h"
#include "log/backup/restore_target.h"
#include "log/directory/kafka_files.h"
#include "log/directory/topic_rules.h"
#include "log/storage/remote/bucket.h"

#include <weir/log/backup.h>
#include <weir/log/object_stores.h>
#include <weir/runtime/logger.h>

#include <fmt/format.h>

namespace weir::log::backup {
namespace {

// Retention goes by the original timestamps, so it catches up soon after the first start.
void warn_of_expiry(const MetadataImage& image, std::int64_t age_ms) {
  constexpr std::int64_t kUsualOffsetsRetentionMs = 7LL * 86'400'000;
  std::vector<std::string_view> expiring;
  for (const auto& [name, topic] : image.topics()) {
    const CleanupSettings cleanup = partition_settings_of(topic).cleanup;
    if (cleanup.deletes && cleanup.retention_ms >= 0 && age_ms > cleanup.retention_ms / 2) {
      expiring.push_back(name);
    }
  }
  if (!expiring.empty()) {
    WEIR_WARN(
        "the backup is old, so retention deletes restored records soon after the first start; to "
        "keep them, first run `weir topic alter TOPIC --config retention.ms=-1` topics={} first={}",
        expiring.size(), expiring.front());
  }
  if (age_ms > kUsualOffsetsRetentionMs / 2) {
    WEIR_WARN(
        "the backup is old, so the offsets of groups without members may expire soon after the "
        "first start; start the consumers at once, or raise offsets.retention.minutes");
  }
}

Result<RestoreResult> restore_manifest(const BackupStore& store, const BackupManifest& manifest,
                                       const std::string& path, const RestoreOptions& options) {
  FileSystem& files = options.files != nullptr ? *options.files : posix_file_system();
  const Clock& clock = clock_of(options.transfer);
  Rng rng(options.seed != 0 ? options.seed : entropy_seed());
  std::shared_ptr<ObjectStore> opened;
  if (options.remote_store == nullptr && !options.remote_url.empty()) {
    WEIR_TRY_ASSIGN(opened, open_object_store(options.remote_url, {&files, &clock}));
  }
  ObjectStore* const remote = opened != nullptr ? opened.get() : options.remote_store;

  WEIR_TRY_ASSIGN(RestoreTarget target, RestoreTarget::claim(files, path));
  WEIR_TRY_ASSIGN(const MetadataImage image, store.read_metadata(manifest));
  // The cluster id is new, so the buckets of the original log refuse this one.
  WEIR_TRY_ASSIGN(
      const std::string cluster_id,
      target.keep_cluster_id(fmt::format("{} {} {}", manifest.source, manifest.id, manifest.time),
                             rng.uuid().to_string()));
  RestoredFiles restored({files, options.transfer, rng, remote}, target.staging(), manifest, image);
  WEIR_TRY(restored.check_space());
  if (remote != nullptr) {
    WEIR_TRY(
        with_backoff(options.transfer, [&] { return claim_bucket(*remote, cluster_id, rng); }));
  }
  WEIR_TRY(restored.write_partitions(store));
  WEIR_TRY(restored.write_other_files(cluster_id));
  WEIR_TRY_ASSIGN(const std::uint64_t aborted, recover_restored(files, clock, target.staging(),
                                                                restored.local_logs(), rng.next()));
  const DirectoryLayout staged(target.staging());
  if (remote != nullptr) {
    WEIR_TRY(create_directories_durably(files, join_path(staged.log, kRemoteIndexCache)));
  }
  if (remote != nullptr || !restored.tiered().partitions.empty()) {
    WEIR_TRY(
        write_remote_checkpoint(files, join_path(staged.wal, kRemoteOffsetsName),
                                {options.remote_url, restored.tiered().partitions, cluster_id}));
  }
  WEIR_TRY(check_not_cancelled(options.transfer));
  WEIR_TRY(target.publish());
  warn_of_expiry(image, clock.now() - manifest.time);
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
