#pragma once

#include "log/storage/wal/durability.h"

#include <weir/runtime/file_system.h>

#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

namespace weir::log {

// For each log, the offset below which its files are durable.
using FlushedEnds = std::unordered_map<const DurableLog*, Offset>;

struct FlushOptions {
  FlushMode mode = FlushMode::kByFile;
  bool is_background = false;  // no append waits for the flush
  std::string log_folder;      // what FlushMode::kByDisk syncs
};

// Syncs the files of `logs` and moves their recovery points. The result omits a log if recovery must
// not rely on its flush.
// Errors: after kNoSpace or kExhausted the flush may be repeated; after any other it must not be.
Result<FlushedEnds> flush_logs(FileSystem& disk,
                               const std::vector<std::shared_ptr<DurableLog>>& logs,
                               const FlushOptions& options);

}  // namespace weir::log
