#pragma once

#include "log/backup/backup_store.h"

namespace weir::log::backup {

// Removes all but the `keep` newest backups up to `newest` (0 keeps all), and then the objects that
// they wrote and no remaining one names. It counts both in `result`.
//
// A later backup names only objects of the backup before it and new ones under its own id. This is
// therefore safe while others run, and a removal that takes effect late harms none.
// Errors: kCorrupt and kUnsupported (a remaining manifest; no object is removed), those of the store.
Status prune_backups(const BackupStore& store, const BackupManifest& newest,
                     const BackupOptions& options, BackupResult& result);

}  // namespace weir::log::backup
