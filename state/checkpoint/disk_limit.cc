#include <weir/runtime/thread_annotations.h>
#include <weir/state/internal/disk_limit.h>

#include <algorithm>
#include <utility>
#include <vector>

namespace weir::state {
namespace {

struct DiskLimitList {
  Mutex mutex;
  std::vector<const DiskLimit*> limits WEIR_GUARDED_BY(mutex);
};

// Never destroyed, because a static application can outlive it.
DiskLimitList& disk_limit_list() {
  static auto* const list = new DiskLimitList();
  return *list;
}

bool is_under_directory(const std::string& path, const std::string& directory) {
  return path.starts_with(directory) &&
         (directory.ends_with('/') || path.size() == directory.size() ||
          path[directory.size()] == '/');
}

// Files that vanish or cannot be read count as empty, and so do those of a very deep directory.
std::uint64_t bytes_under_directory(FileSystem& files, const std::string& directory) {
  constexpr int kDepthMax = 8;
  std::uint64_t bytes = 0;
  std::vector<std::pair<std::string, int>> pending;
  pending.emplace_back(directory, 0);
  while (!pending.empty()) {
    const std::pair<std::string, int> folder = std::move(pending.back());
    pending.pop_back();
    const Result<std::vector<DirectoryEntry>> entries = files.list(folder.first);
    if (!entries.ok()) {
      continue;
    }
    for (const DirectoryEntry& entry : *entries) {
      std::string path = join_path(folder.first, entry.name);
      if (entry.kind != FileKind::kDirectory) {
        const Result<FileInfo> info = files.info(path);
        bytes += info.ok() ? info->size : 0;
      } else if (folder.second < kDepthMax) {
        pending.emplace_back(std::move(path), folder.second + 1);
      }
    }
  }
  return bytes;
}

}  // namespace

DiskLimit::DiskLimit(const FileSystem& files, std::string directory, std::uint64_t bytes)
    : files_(files), directory_(std::move(directory)), bytes_(bytes) {
  if (bytes_ > 0) {
    DiskLimitList& list = disk_limit_list();
    const MutexLock lock(list.mutex);
    list.limits.push_back(this);
  }
}

DiskLimit::~DiskLimit() {
  if (bytes_ > 0) {
    DiskLimitList& list = disk_limit_list();
    const MutexLock lock(list.mutex);
    std::erase(list.limits, this);
  }
}

Result<DiskSpace> DiskLimit::space(FileSystem& files, const std::string& path) {
  WEIR_TRY_ASSIGN(DiskSpace found, files.disk_space(path));
  std::vector<std::pair<std::string, std::uint64_t>> covering;
  {
    DiskLimitList& list = disk_limit_list();
    const MutexLock lock(list.mutex);
    for (const DiskLimit* limit : list.limits) {
      if (&limit->files_ == &files && is_under_directory(path, limit->directory_)) {
        covering.emplace_back(limit->directory_, limit->bytes_);
      }
    }
  }
  for (const auto& [directory, bytes] : covering) {
    const std::uint64_t used = std::min(bytes, bytes_under_directory(files, directory));
    found.capacity_bytes = std::min(found.capacity_bytes, bytes);
    found.available_bytes = std::min(found.available_bytes, bytes - used);
  }
  return found;
}

}  // namespace weir::state
