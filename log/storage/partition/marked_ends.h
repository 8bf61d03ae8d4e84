#pragma once

#include "log/storage/partition/log_checkpoints.h"

namespace weir::log {

// For readers of a directory that was not closed: raises each recovery point to the partition's last
// flush mark, as recovery would. If the write-ahead log cannot be read, for example because a running
// writer has removed a file, the recovery points stay as they are.
// Bounds: as read_wal().
void apply_flush_marks(FileSystem& files, LogCheckpoints& checkpoints);

}  // namespace weir::log
