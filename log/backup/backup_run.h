#pragma once

#include "log/backup/backup_copier.h"

namespace weir::log::backup {

// Takes one backup and prunes the store. If the source fails during the copy, it continues with a
// new cut. Errors: as back_up_cluster().
Result<BackupResult> run_backup(BackupSource& source, ObjectStore& store,
                                const BackupOptions& options,
                                std::size_t chunk_bytes = kChunkBytes);

}  // namespace weir::log::backup
