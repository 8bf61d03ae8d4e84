#include "log/storage/remote/directory_store.h"

#include <weir/runtime/thread_annotations.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <utility>
#include <xxhash.h>

namespace weir::log {
namespace {

// Threading: thread-safe. `write_mutex_` is held across I/O, because it queues this store's threads
//            for the lock file.
class DirectoryStore final : public ObjectStore {
 public:
  DirectoryStore(FileSystem& files, const Clock& clock, std::string root)
      : files_(files), clock_(clock), root_(std::move(root)), lock_path_(path_of(".lock")) {}

  std::string url() const override { return "file://" + root_; }

  Result<std::string> put(const std::string& key, std::string_view bytes,
                          const PutCondition& condition) override {
    const auto read = [bytes](std::uint64_t position, std::size_t length) {
      return Result<std::string>(std::string(bytes.substr(position, length)));
    };
    WEIR_TRY(write(key, {bytes.size(), read}, condition));
    return version_of(bytes);
  }

  Status upload(const std::string& key, const ObjectSource& source) override {
    return write(key, source, {});
  }

  Result<StoredObject> get(const std::string& key) override {
    WEIR_TRY_ASSIGN(std::string bytes, get_range(key, 0, SIZE_MAX));
    // The caller may act on an object whose writer died between the rename and its sync.
    sync_folders(key).ignore("the disk may be read-only");
    std::string version = version_of(bytes);
    return StoredObject{std::move(bytes), std::move(version)};
  }

  Result<std::string> get_range(const std::string& key, std::uint64_t position,
                                std::size_t length) override {
    WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, open(key));
    WEIR_TRY_ASSIGN(const std::uint64_t size, translated(file->size()));
    std::string bytes(std::min<std::uint64_t>(length, size - std::min(size, position)), '\0');
    WEIR_TRY_ASSIGN(const std::size_t count, translated(file->read_at(position, bytes)));
    bytes.resize(count);
    return bytes;
  }

  Result<std::size_t> read_into(const std::string& key, std::uint64_t position,
                                std::span<const std::span<char>> buffers) override {
    WEIR_TRY_ASSIGN(const std::shared_ptr<File> file, open(key));
    std::size_t total = 0;
    for (const std::span<char> buffer : buffers) {
      WEIR_TRY_ASSIGN(const std::size_t count, translated(file->read_at(position + total, buffer)));
      total += count;
    }
    return total;
  }

  Result<ObjectPage> list(const std::string& prefix, const std::string& /*token*/) override {
    ObjectPage page;
    WEIR_TRY(walk(prefix, [&](const std::string& key, const FileInfo& info) {
      if (key.starts_with(prefix) && check_object_key(key).ok()) {
        page.objects.push_back({key, info.size, info.modified});
      }
      return Status();
    }));
    return page;
  }

  Result<std::vector<std::string>> list_folders(const std::string& prefix) override {
    WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, entries_of(prefix));
    std::vector<std::string> names;
    for (const DirectoryEntry& entry : entries) {
      if (entry.kind == FileKind::kDirectory && !entry.name.starts_with('.')) {
        names.push_back(entry.name);
      }
    }
    return names;
  }

  Status remove(const std::string& key) override {
    WEIR_TRY(check_object_key(key));
    return remove_file(key);
  }

  Status abort_uploads(const std::string& prefix, std::int64_t before_ms) override {
    return walk(prefix, [&](const std::string& key, const FileInfo& info) {
      const bool is_part = std::string_view(key).substr(folder_of(key).size()).starts_with(kPart);
      return is_part && key.starts_with(prefix) && info.modified < before_ms ? remove_file(key)
                                                                             : Status();
    });
  }

  void cancel() override { cancelled_ = true; }

 private:
  static constexpr std::string_view kPart = ".part-";
  static constexpr std::size_t kCopyBytes = 1U << 20U;
  // Short syncs leave the disk to other writers in between.
  static constexpr std::uint64_t kSyncBytes = 16U << 20U;
  static constexpr std::chrono::milliseconds kLockPause{2};
  static constexpr int kLockAttempts = 5000;

  using Visitor = std::function<Status(const std::string& key, const FileInfo& info)>;

  // Every put() and get() pays for it, so it is no cryptographic hash.
  static std::string version_of(std::string_view bytes) {
    const XXH128_hash_t hash = XXH3_128bits(bytes.data(), bytes.size());
    return fmt::format("{:016x}{:016x}", hash.high64, hash.low64);
  }

  // "a/b/c" -> "a/b/"; "c" -> "".
  static std::string folder_of(const std::string& key) { return key.substr(0, key.rfind('/') + 1); }

  std::string path_of(std::string_view key) const {
    if (key.ends_with('/')) {
      key.remove_suffix(1);
    }
    return key.empty() ? root_ : join_path(root_, key);
  }

  // An error of the disk is an outage of the store.
  template <class Outcome>
  static Outcome translated(Outcome outcome) {
    if (outcome.ok() || outcome.error().code() != Errc::kIo) {
      return outcome;
    }
    return Error(Errc::kUnavailable, outcome.error().message());
  }

  Status check_usable() {
    if (cancelled_) {
      return Error(Errc::kClosed, fmt::format("{} is closed", url()));
    }
    const bool was_seen = has_seen_lock_;
    if (path_exists(files_, lock_path_)) {
      has_seen_lock_ = true;
    } else if (was_seen) {
      return Error(Errc::kUnavailable,
                   fmt::format("{} has disappeared; check that its disk is mounted", url()));
    }
    return {};
  }

  Result<std::shared_ptr<File>> open(const std::string& key) {
    WEIR_TRY(check_object_key(key));
    WEIR_TRY(check_usable());
    const Result<FileInfo> info = files_.info(path_of(key));
    if (info.ok() ? info->kind != FileKind::kFile : info.error().code() == Errc::kNotFound) {
      return Error(Errc::kNotFound, fmt::format("{}/{} does not exist", url(), key));
    }
    return translated(files_.open(path_of(key), OpenMode::kRead));
  }

  Result<std::vector<DirectoryEntry>> entries_of(const std::string& folder) {
    WEIR_TRY(check_usable());
    if (!folder.empty()) {
      WEIR_TRY(check_object_key(std::string_view(folder).substr(0, folder.size() - 1)));
    }
    Result<std::vector<DirectoryEntry>> entries = files_.list(path_of(folder));
    if (!entries.ok() && entries.error().code() == Errc::kNotFound) {
      return std::vector<DirectoryEntry>();
    }
    return translated(std::move(entries));
  }

  // Visits every file whose key may start with `prefix`.
  Status walk(const std::string& prefix, const Visitor& visit) {
    for (std::vector<std::string> folders{folder_of(prefix)}; !folders.empty();) {
      const std::string folder = std::move(folders.back());
      folders.pop_back();
      WEIR_TRY_ASSIGN(const std::vector<DirectoryEntry> entries, entries_of(folder));
      for (const DirectoryEntry& entry : entries) {
        const std::string key = folder + entry.name;
        if (entry.kind != FileKind::kDirectory) {
          WEIR_TRY(visit_file(key, visit));
        } else if (key.starts_with(prefix) && check_object_key(key).ok() && key != "lost+found") {
          folders.push_back(key + "/");
        }
      }
    }
    return {};
  }

  Status visit_file(const std::string& key, const Visitor& visit) {
    const Result<FileInfo> info = files_.info(path_of(key));
    if (!info.ok()) {
      return info.error().code() == Errc::kNotFound ? Status() : translated(info.status());
    }
    return info->kind == FileKind::kFile ? visit(key, *info) : Status();
  }

  // Every change of a name runs under the lock file.
  Status locked(const std::function<Status()>& change) {
    const MutexLock guard(write_mutex_);
    for (int attempt = 0; attempt < kLockAttempts; ++attempt) {
      WEIR_TRY(check_usable());
      if (!has_seen_lock_) {
        WEIR_TRY(translated(create_directories_durably(files_, root_)));
      }
      const Result<std::unique_ptr<FileLock>> lock = files_.lock(lock_path_, "");
      if (lock.ok() || lock.error().code() != Errc::kLocked) {
        return translated(lock.ok() ? change() : lock.status());
      }
      pause_.wait_for(write_mutex_, kLockPause);
    }
    return Error(Errc::kTimedOut,
                 fmt::format("another process has held {} for 10 s; check whether it is suspended",
                             lock_path_));
  }

  Status sync_folders(const std::string& key) {
    for (std::string folder = folder_of(key);;
         folder = folder_of(folder.substr(0, folder.size() - 1))) {
      WEIR_TRY(files_.sync_directory(path_of(folder)));
      if (folder.empty()) {
        return {};
      }
    }
  }

  Status write(const std::string& key, const ObjectSource& source, const PutCondition& condition) {
    WEIR_TRY(check_object_key(key));
    std::string part;
    std::shared_ptr<File> file;
    const auto create = [&]() -> Status {
      WEIR_TRY(files_.create_directories(path_of(folder_of(key))));
      do {
        part = fmt::format("{}{}{}-{}", folder_of(key), kPart, clock_.now(), parts_++);
      } while (path_exists(files_, path_of(part)));
      WEIR_TRY_ASSIGN(file, files_.open(path_of(part), OpenMode::kCreateNew));
      return {};
    };
    WEIR_TRY(locked(create));
    Status written = copy(source, *file);
    if (written.ok()) {
      written = locked([&]() -> Status {
        WEIR_TRY(check_condition(key, condition));
        WEIR_TRY(files_.rename(path_of(part), path_of(key)));
        part.clear();
        return sync_folders(key);
      });
    }
    if (!part.empty()) {
      files_.remove_file(path_of(part)).ignore("abort_uploads() removes it later");
    }
    return written;
  }

  Status copy(const ObjectSource& source, File& file) {
    for (std::uint64_t at = 0; at < source.size; at += kCopyBytes) {
      WEIR_TRY(check_usable());
      if (at > 0 && at % kSyncBytes == 0) {
        WEIR_TRY(translated(file.sync()));
      }
      const std::size_t length = std::min<std::uint64_t>(kCopyBytes, source.size - at);
      WEIR_TRY_ASSIGN(const std::string bytes, source.read(at, length));
      WEIR_TRY(translated(file.write_at(at, bytes)));
    }
    return translated(file.sync());
  }

  Status check_condition(const std::string& key, const PutCondition& condition) {
    if (condition.kind == PutCondition::Kind::kAlways) {
      return {};
    }
    const bool wants_absent = condition.kind == PutCondition::Kind::kIfAbsent;
    const Result<std::string> present = get_range(key, 0, wants_absent ? 0 : SIZE_MAX);
    if (!present.ok() && present.error().code() != Errc::kNotFound) {
      return present.status();
    }
    if (wants_absent && present.ok()) {
      return Error(Errc::kExists, fmt::format("{}/{} exists", url(), key));
    }
    if (!wants_absent && !(present.ok() && version_of(*present) == condition.version)) {
      return Error(Errc::kFenced, fmt::format("{}/{} was changed by another writer", url(), key));
    }
    return {};
  }

  // Also removes the folders that become empty.
  Status remove_file(const std::string& key) {
    return locked([&]() -> Status {
      if (Status removed = files_.remove_file(path_of(key)); !removed.ok()) {
        return removed.error().code() == Errc::kNotFound ? Status() : removed;
      }
      std::string folder = folder_of(key);
      WEIR_TRY(files_.sync_directory(path_of(folder)));
      while (!folder.empty() && files_.remove_directory(path_of(folder)).ok()) {
        folder = folder_of(folder.substr(0, folder.size() - 1));
      }
      return {};
    });
  }

  FileSystem& files_;
  const Clock& clock_;
  const std::string root_;
  const std::string lock_path_;
  std::atomic<bool> cancelled_{false};
  std::atomic<bool> has_seen_lock_{false};
  std::atomic<std::uint64_t> parts_{0};
  Mutex write_mutex_;
  CondVar pause_;
};

}  // namespace

std::shared_ptr<ObjectStore> make_directory_store(FileSystem& files, const Clock& clock,
                                                  std::string root) {
  return std::make_shared<DirectoryStore>(files, clock, std::move(root));
}

}  // namespace weir::log
