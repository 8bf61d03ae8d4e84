#include "state/rocksdb/database_core.h"
#include "state/rocksdb/rocksdb_store.h"

#include <weir/runtime/internal/host_process.h>
#include <weir/state/checkpoint_store.h>

#include <fmt/format.h>

#include <cstdio>
#include <cstdlib>
#include <exception>
#include <unistd.h>
#include <utility>
#include <vector>

namespace weir::state {
namespace {

class RocksDbDatabase final : public CheckpointDatabase {
 public:
  explicit RocksDbDatabase(std::shared_ptr<DatabaseOwner> owner) : owner_(std::move(owner)) {}

  Result<std::unique_ptr<CheckpointStore>> open_store(const std::string& name) override {
    WEIR_TRY_ASSIGN(const std::uint64_t epoch, owner_->open_store(name));
    return std::unique_ptr<CheckpointStore>(std::make_unique<RocksDbStore>(owner_, name, epoch));
  }
  Result<std::vector<std::string>> list_stores() override { return owner_->store_names(); }
  Status drop_store_partition(const std::string& name) override { return owner_->drop_store(name); }
  Status close() override { return owner_->close(); }

 private:
  std::shared_ptr<DatabaseOwner> owner_;  // shared with its stores
};

// Checkpoints that a crash interrupted before they were ingested.
Status remove_leftovers(weir::FileSystem& files, const std::string& path) {
  WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, files.list(path));
  for (const DirectoryEntry& entry : entries) {
    if (entry.kind == FileKind::kFile && entry.name.ends_with(FileSystemAdapter::kIngestSuffix)) {
      WEIR_TRY(files.remove_file(join_path(path, entry.name)));
    }
  }
  return {};
}

// A running owner may delete a file or drop a column family while the database is being opened.
bool may_pass(Errc code) {
  return code == Errc::kNotFound || code == Errc::kIo || code == Errc::kCorrupt ||
         code == Errc::kInvalidArgument;
}

Result<std::unique_ptr<DatabaseCore>> open_read_only(weir::FileSystem& files,
                                                     const std::string& path,
                                                     const CheckpointDatabaseOptions& options) {
  constexpr int kAttempts = 20;
  for (int attempt = 1;; ++attempt) {
    auto opened = DatabaseCore::open(files, path, options);
    if (opened.ok() || attempt == kAttempts || !may_pass(opened.error().code()) ||
        !path_exists(files, join_path(path, "CURRENT"))) {
      return opened;
    }
  }
}

Result<std::unique_ptr<DatabaseCore>> open_for_writing(weir::FileSystem& files,
                                                       const std::string& path,
                                                       const CheckpointDatabaseOptions& options) {
  WEIR_TRY(create_directories_durably(files, path));
  WEIR_TRY_ASSIGN(std::unique_ptr<DatabaseCore> core, DatabaseCore::open(files, path, options));
  WEIR_TRY(remove_leftovers(files, path));  // the lock is ours
  return core;
}

// RocksDB's static objects are destroyed before those of the program that are older, such as a global
// App, and while its threads still run. So exit() first closes the databases that are open.
//
// Threading: thread-safe.
class OpenDatabases {
 public:
  // Call after opening it: exit handlers run in reverse order, and this one must precede RocksDB's.
  static void add(const std::shared_ptr<DatabaseOwner>& database) {
    static auto& all = *new OpenDatabases();
    const MutexLock lock(all.mutex_);
    std::erase_if(all.databases_, [](const auto& one) { return one.expired(); });
    if (&database->files() == &posix_file_system()) {  // another one may be gone by then
      all.databases_.push_back(database);
    }
  }

 private:
  OpenDatabases() {
#ifdef __GLIBC__
    ::on_exit([](int code, void* all) { static_cast<OpenDatabases*>(all)->close(code); }, this);
#endif
  }

  void close(int exit_code) {
    if (::getpid() != process_) {  // in a child, RocksDB's destructors wait for absent threads
      std::fflush(nullptr);
      std::_Exit(exit_code);
    }
    const MutexLock lock(mutex_);
    for (const std::weak_ptr<DatabaseOwner>& one : databases_) {
      if (const std::shared_ptr<DatabaseOwner> database = one.lock()) {
        database->close().ignore("the changelogs have the state");
      }
    }
  }

  const pid_t process_ = ::getpid();
  Mutex mutex_;
  std::vector<std::weak_ptr<DatabaseOwner>> databases_ WEIR_GUARDED_BY(mutex_);
};

}  // namespace

Result<std::unique_ptr<CheckpointDatabase>> open_rocksdb_checkpoints(
    weir::FileSystem& files, const std::string& path, const CheckpointDatabaseOptions& options) {
  try {
    const std::string root = weir::internal::absolute_path(&files, path);
    WEIR_TRY_ASSIGN(std::unique_ptr<DatabaseCore> core,
                    options.read_only ? open_read_only(files, root, options)
                                      : open_for_writing(files, root, options));
    auto owner = std::make_shared<DatabaseOwner>(files, root, options, std::move(core));
    OpenDatabases::add(owner);
    return std::unique_ptr<CheckpointDatabase>(std::make_unique<RocksDbDatabase>(std::move(owner)));
  } catch (const std::exception& problem) {
    return Error(Errc::kInternal, fmt::format("open checkpoints in {}: {}", path, problem.what()));
  }
}

}  // namespace weir::state
