#include "log/backup/backup_pruning.h"

#include "log/backup/backup_transfers.h"

#include <unordered_set>

namespace weir::log::backup {
namespace {

void add_object_keys(const BackupManifest& manifest, std::unordered_set<std::string>& keys) {
  for (const DataObject* object : manifest.objects()) {
    keys.insert(object->key());
  }
}

}  // namespace

Status prune_backups(const BackupStore& store, const BackupManifest& newest,
                     const BackupOptions& options, BackupResult& result) {
  WEIR_TRY_ASSIGN(std::vector<std::uint64_t> older, store.ids());
  std::erase_if(older, [&newest](std::uint64_t id) { return id >= newest.id; });
  // Manifests go first, so that none outlives its objects.
  while (options.keep > 0 && older.size() >= options.keep) {
    WEIR_TRY(store.remove(backup_manifest_key(older.front())));
    older.erase(older.begin());
    ++result.removed_backups;
  }
  std::unordered_set<std::string> named;
  add_object_keys(newest, named);
  WEIR_TRY_ASSIGN(const std::vector<DataObject> stored, store.list_data());
  // If all backups are kept, only the objects under the new id can be unused, and no older
  // manifest names those.
  const std::uint64_t first = options.keep > 0 ? 1 : newest.id;
  if (options.keep > 0) {
    for (const std::uint64_t id : older) {
      WEIR_TRY_ASSIGN(const BackupManifest manifest, store.read_manifest(id));
      add_object_keys(manifest, named);
    }
  }
  const auto count = [&result](const Status& removed) {
    result.removed_objects += removed.ok() ? 1U : 0U;
    return removed;
  };
  Transfers transfers(options.transfer.parallelism);
  for (const DataObject& object : stored) {
    if (object.backup >= first && object.backup <= newest.id && !named.contains(object.key())) {
      WEIR_TRY(check_not_cancelled(options.transfer));
      WEIR_TRY(transfers.start([&]() -> Transfers::Completion {
        return std::bind_front(count, store.remove(object.key()));
      }));
    }
  }
  return transfers.finish();
}

}  // namespace weir::log::backup
