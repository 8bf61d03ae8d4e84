#include "state/rocksdb/status_mapping.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>

namespace weir::state {
namespace {

constexpr const char* kNoSpaceMark = "no space";
// RocksDB's text from here on names a temporary file, and has the advice that suits a log.
constexpr std::string_view kRocksDbIoMark = ": IO error";
constexpr std::string_view kSpaceAdviceMark = ": the disk is full; ";
constexpr std::uint64_t kSpareBytes = 8U << 20U;  // for the manifest and a memtable

bool is_marked(const rocksdb::Status& status) {
  return status.IsIOError() && status.ToString().find(kNoSpaceMark) != std::string::npos;
}

Errc code_of(const rocksdb::Status& status) {
  if (status.IsNoSpace() || is_marked(status)) {
    return Errc::kNoSpace;
  }
  if (status.IsNotFound() || status.IsPathNotFound()) {
    return Errc::kNotFound;
  }
  if (status.IsCorruption()) {
    return Errc::kCorrupt;
  }
  if (status.IsInvalidArgument()) {
    return Errc::kInvalidArgument;
  }
  if (status.IsNotSupported()) {
    return Errc::kUnsupported;
  }
  if (status.IsBusy() || status.IsTimedOut() || status.IsTryAgain()) {
    return Errc::kTimedOut;
  }
  if (status.IsShutdownInProgress()) {
    return Errc::kClosed;
  }
  return status.IsIOError() ? Errc::kIo : Errc::kInternal;
}

}  // namespace

Error to_error(const rocksdb::Status& status, std::string_view doing) {
  return Error(code_of(status), status.ToString()).with_context(doing);
}

Status to_status(const rocksdb::Status& status, std::string_view doing) {
  if (status.ok()) {
    return {};
  }
  return to_error(status, doing);
}

Error with_recovery_advice(const Error& error, std::string_view path) {
  const bool is_damage = error.code() == Errc::kCorrupt || error.code() == Errc::kNotFound;
  // A call that had to reopen the database may have the advice already.
  if (!is_damage || error.message().find("the checkpoint is damaged") != std::string::npos) {
    return error;
  }
  return {error.code(),
          fmt::format("{0}; the checkpoint is damaged. Stop the application, rename {1} to "
                      "{1}.damaged and restart: the stores are rebuilt from their changelog "
                      "topics. If those were deleted, restore a backup instead",
                      error.message(), path)};
}

std::uint64_t directory_bytes(weir::FileSystem& files, const std::string& path) {
  std::uint64_t bytes = 0;
  if (const auto entries = files.list(path); entries.ok()) {
    for (const DirectoryEntry& entry : *entries) {
      const Result<FileInfo> info = files.info(join_path(path, entry.name));
      bytes += info.ok() ? info->size : 0;
    }
  }
  return bytes;
}

Error with_space_advice(const Error& error, weir::FileSystem& files, const std::string& path,
                        std::uint64_t new_bytes) {
  if (error.code() != Errc::kNoSpace) {
    return error;
  }
  const std::uint64_t used_bytes = directory_bytes(files, path);
  // The next rows, and a compaction of them and all others if those are in a few large files.
  const std::uint64_t needed_bytes = new_bytes + std::max(new_bytes, used_bytes) + kSpareBytes;
  const std::string& text = error.message();
  return {
      Errc::kNoSpace,
      fmt::format("{}{}the state takes {} bytes and needs up to {} free bytes; free that much, "
                  "or move the state directory to a larger disk",
                  text.substr(0, std::min(text.find(kSpaceAdviceMark), text.find(kRocksDbIoMark))),
                  kSpaceAdviceMark, used_bytes, needed_bytes)};
}

rocksdb::IOStatus to_io_status(const Error& error) {
  switch (error.code()) {
    case Errc::kNotFound:
      return rocksdb::IOStatus::PathNotFound(error.message());
    case Errc::kNoSpace: {
      // Under its own name RocksDB would start a thread that looks for free space every five
      // seconds and refuses Resume() meanwhile. Retriable errors leave that to us.
      rocksdb::IOStatus full = rocksdb::IOStatus::IOError(kNoSpaceMark, error.message());
      full.SetRetryable(true);
      return full;
    }
    case Errc::kCorrupt:
      return rocksdb::IOStatus::Corruption(error.message());
    case Errc::kUnsupported:
      return rocksdb::IOStatus::NotSupported(error.message());
    default:
      return rocksdb::IOStatus::IOError(error.message());
  }
}

rocksdb::IOStatus to_io_status(const Status& status) {
  return status.ok() ? rocksdb::IOStatus::OK() : to_io_status(status.error());
}

}  // namespace weir::state
