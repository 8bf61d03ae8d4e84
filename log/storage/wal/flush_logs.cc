#include "log/storage/wal/flush_logs.h"

#include <set>
#include <utility>

namespace weir::log {
namespace {

// Linux marks the pages of a failed sync as clean, so a second sync would succeed without writing
// them. Even a full disk is therefore fatal here. Without a descriptor, no sync has been attempted.
Status as_sync_result(const Status& synced) {
  if (synced.ok() || synced.error().code() == Errc::kExhausted) {
    return synced;
  }
  return Error(Errc::kIo, synced.error().message());
}

Status sync_flushed_folders(FileSystem& disk, const std::vector<DurableLog::Unflushed>& parts) {
  std::set<std::string> synced;
  for (const DurableLog::Unflushed& part : parts) {
    for (const std::string& folder : part.folders) {
      if (!synced.insert(folder).second) {
        continue;
      }
      const Status status = disk.sync_directory(folder);
      if (!status.ok() && status.error().code() != Errc::kNotFound) {  // the topic was deleted
        return as_sync_result(status);
      }
    }
  }
  return Status();
}

}  // namespace

Result<FlushedEnds> flush_logs(FileSystem& disk,
                               const std::vector<std::shared_ptr<DurableLog>>& logs,
                               const FlushOptions& options) {
  std::vector<DurableLog::Unflushed> parts;
  parts.reserve(logs.size());
  for (const auto& log : logs) {
    WEIR_TRY_ASSIGN(DurableLog::Unflushed part, log->prepare_flush(options.mode));
    // At once, so that thousands of partitions do not keep their files open together.
    for (const std::shared_ptr<File>& file : part.files) {
      WEIR_TRY(as_sync_result(options.is_background ? file->sync_in_background() : file->sync()));
    }
    part.files.clear();
    parts.push_back(std::move(part));
  }
  if (options.mode == FlushMode::kByDisk) {
    WEIR_TRY(as_sync_result(disk.sync_disk(options.log_folder)));
  }
  WEIR_TRY(sync_flushed_folders(disk, parts));
  FlushedEnds ends;
  for (std::size_t i = 0; i < logs.size(); ++i) {
    if (logs[i]->on_flushed(parts[i].end)) {
      ends.emplace(logs[i].get(), parts[i].end);
    }
  }
  return ends;
}

}  // namespace weir::log
