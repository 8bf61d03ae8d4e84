#include "operators/session/session_directory.h"

#include "operators/commit/session_keys.h"
#include "operators/session/session_partition.h"

#include <weir/runtime/internal/error_text.h>
#include <weir/runtime/logger.h>
#include <weir/runtime/rng.h>

#include <fmt/format.h>

#include <utility>

namespace weir::internal {

Result<std::string> SessionDirectory::claim(FileSystem& files,
                                            const SessionProcessorOptions& options) {
  constexpr int kProcessorsMax = 1'024;
  for (int n = 0; lock_ == nullptr; ++n) {
    path_ = session_directory_path(options.state_dir, options.group, n);
    WEIR_TRY(files.create_directories(path_));
    auto lock =
        files.lock(join_path(path_, "lock"), "a session processor of group " + options.group);
    if (lock.ok()) {
      lock_ = std::move(lock).value();
    } else if (lock.error().code() != Errc::kLocked || n == kProcessorsMax) {
      return lock.error();
    }
  }
  const std::string id_path = join_path(path_, "process.id");
  if (Result<std::string> stored = read_file(files, id_path);
      stored.ok() && Uuid::parse(*stored).ok()) {
    return stored;
  }
  std::string id = Rng(entropy_seed()).uuid().to_string();
  WEIR_TRY(replace_file(files, id_path, id));
  return id;
}

Result<SessionHost> SessionDirectory::open(const SessionProcessorOptions& options) {
  if (options.state_dir.empty()) {
    return SessionHost();
  }
  FileSystem& files = options.files != nullptr ? *options.files : posix_file_system();
  const Result<std::string> id = claim(files, options);
  if (!id.ok()) {
    WEIR_WARN(
        "state_dir is not writable, so session state must fit in memory group={} error=\"{}\"",
        options.group, plain_error_text(id.error()));
    return SessionHost();
  }
  disk_limit_.emplace(files, options.state_dir,
                      static_cast<std::uint64_t>(options.state_disk_bytes));
  if (has_store(options)) {
    const std::string path = join_path(path_, "rocksdb");
    auto database = state::open_rocksdb_checkpoints(files, path, {});
    if (!database.ok()) {
      return std::move(database).error().with_context(
          fmt::format("open the state of group {} (remove {} to rebuild it from the changelog)",
                      options.group, path));
    }
    database_ = std::move(database).value();
    executor_ = options.lanes.has_threads ? make_asio_executor(1) : nullptr;
  }
  const bool is_first = path_ == session_directory_path(options.state_dir, options.group, 0);
  return SessionHost{.process_id = *id,
                     .database = database_.get(),
                     .executor = executor_.get(),
                     .status_dir = is_first ? "" : path_,
                     .files = &files};
}

Status SessionDirectory::close() {
  executor_.reset();
  Status closed = database_ != nullptr ? database_->close() : Status();
  database_.reset();
  lock_.reset();
  return closed;
}

}  // namespace weir::internal
